/**
 * Generates Lua programs that use no keys. Operands are often of the wrong type, so errors are compared too.
 */
import type { Rng } from "../../../../src/sim/Rng.ts"

const numbers = ["1", "2", "3", "7", "10", "-1", "-3", "0.5", "2.75", "1e3", "0x1F", ".1", "1e15", "123456789012345"]

const strings = [
  "''",
  "'a'",
  "'aB'",
  "'10'",
  "' 7 '",
  "'0x10'",
  "'-2.5e1'",
  "'1e'",
  "'007'",
  "'z'",
  "'inf'",
  "'\\255\\n'",
  "[[x]]"
]

const others = ["nil", "true", "false", "x", "y", "t[1]", "t.k", "t[9]", "#t", "math.huge", "z"]

const operators = ["+", "-", "*", "/", "%", "..", "..", "==", "~=", "<", "<=", ">", ">=", "and", "or"]

/** `$` stands for an expression and `@` for a small integer. */
const templates = [
  "-($)",
  "not $",
  "#tostring(@)",
  "#($)",
  "@ ^ 2",
  "tostring($)",
  "tonumber($)",
  "tonumber($, 16)",
  "tonumber($, @)",
  "type($)",
  "math.floor($)",
  "math.ceil($)",
  "math.abs($)",
  "math.max($, $)",
  "math.min($, @, $)",
  "string.len($)",
  "string.upper($)",
  "('Hello'):lower()",
  "string.sub('abcdef', @, @)",
  "string.sub($, @)",
  "string.format('%s|%d%%', @, $)",
  "table.concat(t, $)",
  "table.concat(t, '-', @, @)",
  "select('#', unpack(t, @, @))",
  "(select(@, 5, 6, 7) or 0)",
  "select('#', $, f($))",
  "(f($, $))",
  "(pcall(f, $))",
  "(pcall(error, $))",
  "(assert($, 'failed'))",
  "redis.sha1hex($)",
  "({$, k = $}).k"
]

const statements = [
  "x = $",
  "x, y = y, x",
  "local x = $",
  "local y, w = f($)",
  "t.k = $",
  "table.insert(t, @)",
  "if $ then x = $ elseif $ then y = $ else y = 1 end",
  "for i = @, @ do y = i if $ then break end end",
  "for i = 5, @, -2 do x = i end",
  "for i, v in ipairs(t) do y = i + v end",
  "do local n = 0 for _ in pairs(t) do n = n + 1 end x = n end",
  "do local n = 0 repeat local m = n n = n + 1 until m >= @ y = n end",
  "while true do x = $ break end",
  "if $ then return redis.error_reply('MY error') end",
  "if $ then return {ok = 'FINE'} end"
]

const prelude = "local x, y, z, t = 1, 'b', nil, {4, 5, 6} local function f(a, ...) return a, ... end"

/** The sign of a NaN depends on the processor, and that of a zero on constant folding, so `n` removes both. */
const withoutNaN = "local function n(v) if v ~= v or v == 0 then return 1 - 1 end return v end"

const fill = (rng: Rng, template: string, depth: number): string =>
  template.replaceAll(/[$@]/g, (hole) => hole === "@" ? `(${rng.between(-4, 5)})` : expression(rng, depth))

const expression = (rng: Rng, depth: number): string => {
  if (depth === 0 || rng.chance(0.3)) return rng.pick(rng.pick([numbers, numbers, strings, others]))
  if (rng.chance(0.5)) return `n(${fill(rng, rng.pick(templates), depth - 1)})`
  const more = rng.chance(0.3) ? ` ${rng.pick(["==", "and", "or", "+", "*", "<"])} $` : ""
  return `n(${fill(rng, `$ ${rng.pick(operators)} $${more}`, depth - 1)})`
}

export const luaProgram = (rng: Rng): string => {
  const body = Array.from({ length: rng.between(0, 2) }, () => fill(rng, rng.pick(statements), 1))
  // Each result is computed in a protected call, so that one error does not hide the others.
  const results = Array.from(
    { length: 4 },
    () => `r(function() return ${expression(rng, 2)} end)`
  )
  const protect = "local function r(g) local ok, v = pcall(g) if not ok then return 'error' end " +
    "if type(v) == 'number' and not (math.abs(v) < 1e18) then return tostring(v) end return {tostring(v), v} end"
  return [prelude, withoutNaN, protect, ...body, `return {tostring(x), tostring(y), ${results.join(", ")}}`].join("\n")
}
