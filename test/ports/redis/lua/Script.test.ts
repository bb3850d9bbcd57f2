/**
 * The Lua interpreter: its results compared with Redis, its errors, and its limits.
 */
import { assert, describe, it, layer } from "@effect/vitest"
import { Effect } from "effect"
import { CpuBudget } from "../../../../src/ports/redis/CpuBudget.ts"
import { Script } from "../../../../src/ports/redis/lua/Script.ts"
import { RedisError } from "../../../../src/ports/redis/Reply.ts"
import { encode } from "../../../../src/ports/redis/Resp.ts"
import { Rng } from "../../../../src/sim/Rng.ts"
import { has } from "../../../support/Prerequisite.ts"
import { redisPrograms, RedisServer } from "../../../support/servers/RedisServer.ts"
import { luaProgram } from "../differential/LuaGenerator.ts"
import { decode, open, type WireReply } from "../support/RawRedis.ts"

/** Returns the encoded reply. Any exception other than a `RedisError` fails the test. */
const runEncoded = (source: string): string => {
  const budget = new CpuBudget()
  try {
    const call = () => new RedisError("ERR unknown command")
    const reply = new Script(source).run({ keys: ["k"], args: ["v"], budget, call })
    budget.spendOn(reply)
    return encode(reply, 2)
  } catch (error) {
    if (error instanceof RedisError) return encode(error, 2)
    throw error
  }
}

const run = (source: string): WireReply => decode(runEncoded(source), 0)![0]

/** Each result depends on one rule of Lua. */
const scripts = [
  "return 1.9",
  "local i, a = 3, {} i, a[i] = i + 1, 20 return {i, a[3]}",
  "local a, b = 1, 2 a, b = b, a return {a, b}",
  "return {unpack({5, 6, 7}, 2)}",
  "return {unpack({5, 6, 7}, 1, 2)}",
  "return {select(2, 5, 6, 7), select(-1, 5, 6, 7)}",
  "return table.concat({5, 6, 7}, '-', 2, 3)",
  "return 'a' .. 1 .. 2.5",
  "return {1, 2, {3, 'x'}, nil, 4}",
  "return not nil",
  "return false",
  "return 'end'",
  "local x = 1; local f = function() return x end; local x = 2; return f() * 10 + x",
  "local t = {} for i = 1, 10 do t[#t + 1] = i * i end return t",
  "local t = {} for i = 10, 1, -3 do t[#t + 1] = i end return t",
  "local s = 0 for i, v in ipairs({5, 6, 7}) do s = s + i * v end return s",
  "local s = 0 for k, v in pairs({1, 2, x = 3}) do s = s + v end return s",
  "local i = 0 repeat local j = i; i = i + 1 until j >= 4 return i",
  "local i = 0 while true do i = i + 1 if i > 7 then break end end return i",
  "for i = 1, 3 do for j = 1, 3 do if j == 2 then break end end if i == 2 then return i end end",
  "local function f(n) if n < 2 then return 1 end return n * f(n - 1) end return f(10)",
  "local f function f() return 7 end return f()",
  "local ok, e = pcall(redis.call, 'nosuch') return ok",
  "return redis.pcall('nosuch')['err'] ~= nil",
  "return redis.error_reply('MY bad')",
  "return redis.status_reply('FINE')",
  "return {ok = 'yes'}",
  "return #'hello' + #{1, 2, 3}",
  "return -2 ^ 2 + 2 ^ 3 ^ 2",
  "return 7 % 3 + -7 % 3",
  "return '10' + 5",
  "return tostring(0.1) .. tostring(123456789012) .. tostring(nil)",
  "return tonumber('0x10') + tonumber('ff', 16) + tonumber(' 7 ')",
  "return tonumber('x') == nil",
  "return {('hello'):sub(2, -2), string.upper('abc'), string.len('abc'), ('x'):upper()}",
  "return string.format('%s-%d-%%', 'a', 42)",
  "return 'a' < 'b' and 1 or 2",
  "return 1 == '1'",
  "local a, b = (function() return 1, 2 end)() return a + b",
  "return #{(function() return 1, 2 end)()} * 10 + #{(function() return 1, 2 end)(), 10}",
  "return #{((function() return 1, 2 end)())}",
  "local function v(...) local a, b = ... return select('#', ...) + a + b end return v(1, 2, 3)",
  "return {unpack({1, 2, 3})}",
  "return table.concat({'a', 'b'}, ',')",
  "if ARGV[1] == 'x' then return 1 elseif ARGV[1] == 'v' then return KEYS[1] else return 3 end",
  "return [[long\ntext]] .. [==[a]]b]==]",
  "--[[ a comment\n over lines ]] return 5 -- and one at the end",
  String.raw`return "\65\n\"" .. '\''`,
  "local t = {a = 1, ['b'] = 2, 3; 4} return t.a + t['b'] + t[1] + t[2]",
  "local t = {1, 2, 3} t[#t] = nil return #t",
  "local t = {} t.x = {} t.x.y = 5 return t.x.y",
  "return type(nil) .. type({}) .. type(type) .. type('') .. type(1) .. type(true)",
  "return redis.sha1hex('')",
  "return math.max(1, 5, 3) + math.floor(2.7)",
  "return nil or 5, 6",
  "return (1 < 2) == true",
  "return {tostring(1e15), tostring(2^53), 1e14 .. '', tostring(123456789012345), tostring(1e-5), tostring(math.huge)}",
  "return {tonumber('007', 8), tonumber('-0x10'), tonumber('z', 36), select('#', unpack({1}, 1, 3))}",
  "return {2^62, -2^62, math.huge >= math.huge, 0/0 < 1 or 'unordered'}",
  "return redis.sha1hex('\\195\\169')",
  "local a, t = 1, {} a, a = 2, 3 t[1], t[1] = 4, 5 return {a, t[1]}",
  "return select(2, pcall(redis.call, 'nosuch')):sub(1, 3)",
  "redis.setresp(3) return {true, false, 1}",
  "redis.setresp('3.5') return false",
  "redis.setresp(3) redis.setresp(2) return false",
  "return {pcall(redis.setresp, 1) or 0, pcall(redis.setresp) or 0, pcall(redis.setresp, 3, 3) or 0}",
  "local x = 'a' do local x = 'b' end return x"
]

describe.runIf(has(...redisPrograms))("A script (needs redis-server)", () => {
  layer(RedisServer.layer, { excludeTestServices: true })((it) => {
    it.effect("each sample Lua script returns the same result as in Redis", () =>
      Effect.gen(function*() {
        const { ask } = yield* open({ port: (yield* RedisServer).port })
        for (const source of scripts) {
          assert.deepStrictEqual([source, run(source)], [source, yield* ask("EVAL", source, 1, "k", "v")])
        }
      }))
  })
})

describe("An invalid or unsupported script", () => {
  it.each([
    ["return )", "line 1: name expected near ')'"],
    ["local a\nlocal = 2", "line 2: name expected near '='"],
    ["return '", "line 1: unexpected symbol near '''"],
    ["return [[", "unfinished long string"],
    ["return 1x", "malformed number"],
    ["return 1 return 2", "'<eof>' expected"],
    ["break", "no loop to break"],
    ["return function() return ... end", "outside a vararg function"],
    ["x = 5", "write 'local x'"],
    ["table.insert(string, 1)", "readonly table"],
    ["return pcall(function() return cjson end)", "Holdfast does not support cjson"],
    ["return string.gsub('a', 'b', 'c')", "Holdfast does not support the Lua function string.gsub"],
    ["return ('a'):rep(2)", "Holdfast does not support the Lua function string.rep"],
    ["return pcall(string.match, 'a', 'a')", "Holdfast does not support the Lua function string.match"],
    ["local sort = table.sort pcall(sort, {})", "Holdfast does not support the Lua function table.sort"],
    ["redis.set_repl(1)", "Holdfast does not support the Lua function redis.set_repl"],
    ["redis.setresp(4)", "RESP version must be 2 or 3"],
    ["redis.setresp()", "requires one argument"],
    ["return tonumber('1', 99)", "base out of range"],
    ["return nil + 1", "attempt to perform arithmetic on a nil value"],
    ["return {} .. ''", "attempt to concatenate a table value"],
    ["return 1 < '2'", "attempt to compare number with string"],
    ["error('my own message')", "my own message"],
    ["return redis.call('GET', {})", "Lua redis lib command arguments must be strings or integers"],
    ["return redis.call('nosuch')", "ERR unknown command"]
  ])("%s fails with an error that names the cause", (source, cause) => assert.include(run(source), cause))
})

const long = "local s = 'x' for i = 1, 16 do s = s .. s end local t = {} "

describe("Script limits", () => {
  it.each([
    ["loops forever", "while true do end"],
    ["catches errors in an endless loop", "while true do pcall(function() while true do end end) end"],
    ["recurses forever", "local function f() return f() end return f()"],
    ["doubles a string", "local s = 'x' while true do s = s .. s end"],
    ["grows a table", "local t = {} while true do t[#t + 1] = 1 end"],
    ["returns a cyclic table", "local t = {} t[1] = t return t"],
    ["returns an exponentially large table", "local t = {1} for i = 1, 60 do t = {t, t} end return t"],
    ["returns a long string many times", `${long}for i = 1, 100 do t[i] = s end return t`],
    ["concatenates with a long separator", `${long}for i = 1, 100 do t[i] = '' end return #table.concat(t, s)`],
    ["converts a long string many times", `${long}for i = 1, 100 do s:upper() end`],
    ["compares a long string many times", `${long}for i = 1, 100 do t[1] = s < s end`],
    ["parses a long number in another base", `${long}return tonumber(s .. s, 36)`],
    ["unpacks a huge range", "return unpack({}, 1, 1e9)"],
    [
      "recomputes a length",
      "local t = {} for i = 1, 5000 do t[i] = i end for i = 1, 200 do t[1] = nil t[1] = 1 local n = #t end"
    ],
    ["evaluates a long chain many times", `local a for i = 1, 100 do a = ${"a or ".repeat(2_000)}a end`],
    ["doubles its arguments", "local function f(...) return f(1, unpack({...}), ...) end return f(1)"],
    ["declares thousands of variables", `local ${"a, ".repeat(5_000)}a`],
    ["nests parentheses deeply", `return ${"(".repeat(50_000)}1`],
    ["nests unary operators deeply", `return ${"not ".repeat(50_000)}1`],
    ["exhausts the stack with chains", `local function f() return f()${"+1".repeat(900)} end return f()`]
  ])("a limit stops a script that %s", (_, source) => assert.match(String(run(source)), /^-ERR Holdfast allows /))
})

describe("Mutated scripts", () => {
  it("a randomly mutated script always produces exactly one well-formed reply", () => {
    const rng = new Rng(15)
    const extra = [
      "0/0",
      "1/0",
      "1e308",
      "-1e30",
      "...",
      "nil",
      "{}",
      "'\\r\\n'",
      "[[",
      "--[[",
      "\xff",
      "end",
      "(",
      "99"
    ]
    const kinds = new Set<string>()
    for (let count = 0; count < 1_500; count++) {
      const tokens = (rng.chance(0.5) ? rng.pick(scripts) : luaProgram(rng)).match(/[\w.]+|'[^']*'|\S/g)!
      for (let edits = rng.between(1, 3); edits > 0; edits--) {
        const inserted = rng.chance(0.8) ? [rng.pick(rng.chance(0.5) ? extra : tokens)] : []
        tokens.splice(rng.between(0, tokens.length - 1), rng.between(0, 1), ...inserted)
      }
      const encoded = runEncoded(tokens.join(" "))
      assert.strictEqual(decode(encoded, 0)?.[1], encoded.length, tokens.join(" "))
      assert.notMatch(encoded, /^:.*[^\d:\r-]/m)
      kinds.add(encoded[0]!)
    }
    assert.includeMembers([...kinds], ["-", ":", "*"])
  })
})
