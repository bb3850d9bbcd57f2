/**
 * Inputs for the Redis port that are large, malformed, or expensive within its limits.
 */
import { Rng } from "../../../src/sim/Rng.ts"
import { generate } from "../../ports/redis/differential/Generator.ts"
import { luaProgram } from "../../ports/redis/differential/LuaGenerator.ts"
import { encode } from "../../ports/redis/support/RawRedis.ts"
import { type Connections, type Input, type Inputs, mutate, repeat, times } from "./Input.ts"

const command = (...words: ReadonlyArray<string | number>): string => encode(words)

const lastReply = "$7\r\nthe end\r\n"

/** Sends the bytes and a `PING`. Resolves to the last line before its reply, or before the node closes the socket. */
const exchange = async (connections: Connections, bytes: string, closes = false): Promise<string> => {
  const socket = await connections.redis()
  socket.write(bytes + command("PING", "the end"), "latin1")
  if (closes) socket.end()
  let tail = ""
  await new Promise<void>((resolve) =>
    socket.on("close", resolve).on("data", (text) => {
      tail = (tail + String(text)).slice(-300)
      if (tail.endsWith(lastReply)) resolve()
    })
  )
  return tail.replace(lastReply, "").trimEnd().split("\r\n").at(-1) || "closed"
}

/** Each of `count` connections sends the same bytes. */
const send = (bytes: () => string, count = 1): Input => async (connections) => {
  const text = bytes()
  return (await repeat(count, 100, () => exchange(connections, text)))[0]!
}

/** Several clients run the script at once, so that the node also has to share its time among them. */
const script = (source: string, ...args: ReadonlyArray<string>): Input =>
  send(() => command("EVAL", source, 0, ...args).repeat(2), 4)

const transaction = (commands: string): string => command("MULTI") + commands + command("EXEC")

/** Defines `s` as a string of 64 KiB. */
const long = (character: string): string => `local s='${character}' for i=1,16 do s=s..s end local t={} `

const scripts: Inputs = {
  "an endless loop": script("while true do end"),
  "an endless loop that catches errors": script("while true do pcall(error) end"),
  "an endless loop of failing commands": script("while true do redis.pcall('set') redis.pcall('nothing') end"),
  "an endless recursion": script("local function f() return f() end return f()"),
  "a recursion with long sums": script(
    `local function f(n) return n==0 and 0 or f(n-1)${"+1".repeat(150)} end return f(90)`
  ),
  "5,000 parentheses": script(`return ${"(".repeat(5_000)}1${")".repeat(5_000)}`),
  "a chain of 2,000 calls": script(`local function f() return f end while true do f${"()".repeat(2_000)} end`),
  "a chain of 2,000 or": script(`local a while true do a=${"a or ".repeat(2_000)}a end`),
  "closures over 390 locals": script(`local t={} for i=1,4000 do local ${"a,".repeat(389)}a t[i]=function() end end`),
  "tonumber of 20,000 digits": script("while true do tonumber(ARGV[1]) end", `${"1".repeat(20_000)}x`),
  "tonumber of 64 KiB in base 2": script(`${long("1")}while true do tonumber(s, 2) end`),
  "formatting fractions": script("for i=1,1e9 do local s=tostring(i/7) end"),
  "fractions as arguments": script(
    "local t={} for i=1,500 do t[i]=i/7 end while true do redis.pcall('time', unpack(t)) end"
  ),
  "upper of 64 KiB": script(`${long("x")}while true do s:upper() end`),
  "a string that doubles": script("local s='x' while true do s=s..s end"),
  "table.concat of 250 MB": script(`${long("x")}for i=1,3900 do t[i]=s end return #table.concat(t,s)`),
  "unpack of an empty range": script("local t={} for i=1,2500 do t[i]=1 end while true do unpack(t,1,0) end"),
  "unpack of a billion values": script("return unpack({},1,1e9)"),
  "a table that grows": script("local t={} for i=1,1e9 do t[i]=i end"),
  "a reply of 220 MB": script(`${long("x")}for i=1,3500 do t[i]=s end return t`),
  "a reply that contains itself": script("local t={} t[1]=t t[2]=t return t"),
  "500 scripts of 16 KB": send(() =>
    times(500, (at) => command("SCRIPT", "LOAD", `local a=${at} return ${"a+".repeat(8_100)}a`)).join("")
  ),
  "20,000 small scripts": send(() => times(20_000, (at) => command("EVAL", `return ${at}`, 0)).join("")),
  "3,000 generated programs": send(() => times(3_000, (at) => command("EVAL", luaProgram(new Rng(at)), 0)).join(""))
}

const mutatedSequences: Input = async (connections) => {
  const replies = await repeat(2_000, 8, (seed) => {
    const valid = generate(seed, { hasIfEq: true }).steps.flatMap(({ commands }) => commands.map(encode)).join("")
    return exchange(connections, mutate(new Rng(seed), Buffer.from(valid, "latin1")).toString("latin1"), true)
  })
  return `${replies.filter((reply) => reply.includes("Protocol error")).length} protocol errors`
}

const commands: Inputs = {
  "a length of 2^40": send(() => "*1\r\n$1099511627776\r\n"),
  "100,000 nested arrays": send(() => "*1\r\n".repeat(100_000)),
  "a line of 10 MB": send(() => "a".repeat(1e7)),
  "a value of 100 MB": send(() => command("SET", "a", "v".repeat(1e8), "NX")),
  "20 connections with a million empty lines": send(() => "\n".repeat(1e6), 20),
  "20 connections with 10,000 PING": send(() => command("PING").repeat(10_000), 20),
  "20 connections with 100 oversized commands": send(() => encode(times(1_024, () => "x".repeat(30))).repeat(100), 20),
  "5,000 unknown commands": send(() => times(5_000, (at) => command(`k${at}`)).join("")),
  "replies that are never read": async (connections) => {
    const socket = (await connections.redis()).pause()
    socket.write(command("ECHO", "x".repeat(10_000)).repeat(10_000))
    return await new Promise((resolve) => socket.on("close", () => resolve("closed")))
  },
  "MULTI with 1,000 endless scripts": send(() => transaction(command("EVAL", "while true do end", 0).repeat(1_000))),
  "MULTI with 30 COMMAND INFO": send(() =>
    transaction(command("COMMAND", "INFO", ...times(1_022, () => "get")).repeat(30))
  ),
  "MULTI with 1,000 COMMAND": send(() => transaction(command("COMMAND").repeat(1_000))),
  "100 open transactions of 1 MB": async (connections) => {
    const queued = command("MULTI") + command("ECHO", "x".repeat(20_000)).repeat(50) + command("MULTI")
    const outcomes = await repeat(100, 100, async () => {
      const socket = await connections.redis()
      socket.write(queued)
      return await new Promise((resolve) =>
        socket.on("close", () => resolve("closed")).on("data", (text) => text.includes("-") && resolve("open"))
      )
    })
    return `${outcomes.filter((outcome) => outcome === "closed").length} closed`
  },
  "300 connections that acquire 100 locks": async (connections) => {
    const acquire = (client: number) => command("MSETNX", ...times(100, (at) => [`many/${client}/${at}`, "v"]).flat())
    return (await repeat(300, 300, (client) => exchange(connections, acquire(client))))[0]!
  },
  "6,000 connections with long names": send(
    () =>
      [["SETNAME"], ["SETINFO", "LIB-NAME"], ["SETINFO", "LIB-VER"]]
        .map((words) => command("CLIENT", ...words, "x".repeat(20_000))).join(""),
    6_000
  ),
  "6,000 connections that watch 100 long keys": send(
    () => times(4, (part) => command("WATCH", ...times(25, (at) => `${part}/${at}`.padEnd(512, "x")))).join(""),
    6_000
  ),
  "2,000 mutated sequences": mutatedSequences
}

export const redisInputs = { Lua: scripts, RESP: commands }
