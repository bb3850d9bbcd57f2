/**
 * The RESP parser and encoder, including seeded property tests.
 */
import { assert, describe, it } from "@effect/vitest"
import { Buffer } from "node:buffer"
import { MapReply, nullArray, RedisError, Status } from "../../../src/ports/redis/Reply.ts"
import { type Command, CommandParser, encode, oversized, ProtocolError } from "../../../src/ports/redis/Resp.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import { encode as encodeCommand } from "./support/RawRedis.ts"

const commandBytesMax = 1_000

/** The commands, followed by "error" after a protocol error. Also checks the parser's memory after each chunk. */
const parse = (chunks: ReadonlyArray<string>): ReadonlyArray<Command | "error"> => {
  const parser = new CommandParser(commandBytesMax)
  const commands: Array<Command> = []
  try {
    for (const chunk of chunks) {
      parser.push(Buffer.from(chunk, "latin1"))
      for (let command = parser.next(); command !== null; command = parser.next()) commands.push(command)
      assert.isAtMost(parser.bufferedBytes, 2 * commandBytesMax + 1_024)
    }
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error
    return [...commands, "error"]
  }
  return commands
}

const split = (rng: Rng, bytes: string): ReadonlyArray<string> => {
  const chunks: Array<string> = []
  for (let at = 0; at < bytes.length;) chunks.push(bytes.slice(at, at += rng.between(1, rng.pick([3, 40, 900]))))
  return chunks
}

const randomCommands = (rng: Rng): ReadonlyArray<ReadonlyArray<string>> => {
  const times = <A>(min: number, max: number, make: () => A) => Array.from({ length: rng.between(min, max) }, make)
  const word = () => times(0, rng.chance(0.05) ? 1_500 : 8, () => rng.pick([..."ab1$*\r\n \xff\0"])).join("")
  return times(1, 4, () => times(1, 5, word))
}

describe("The command parser", () => {
  it("the parser returns the same commands however the input is split, and skips oversized commands", () => {
    const rng = new Rng(7)
    for (let count = 0; count < 300; count++) {
      const commands = randomCommands(rng)
      const sizeOf = (words: ReadonlyArray<string>) => words.join("").length + 2 * words.length
      const expected = commands.map((words) => sizeOf(words) > commandBytesMax ? oversized : words)
      assert.deepStrictEqual<unknown>(parse(split(rng, commands.map(encodeCommand).join(""))), expected)
    }
  })

  it("corrupted input parses to the same result however it is split, in bounded memory", () => {
    const rng = new Rng(8)
    let errors = 0
    for (let count = 0; count < 500; count++) {
      const bytes = [...randomCommands(rng).map(encodeCommand).join("")]
      for (let edits = rng.between(1, 3); edits > 0; edits--) {
        bytes.splice(rng.between(0, bytes.length - 1), rng.between(0, 2), rng.pick([..."*$-9\r\n\"'", "", "999999"]))
      }
      const whole = parse([bytes.join("")])
      assert.deepStrictEqual(parse(split(rng, bytes.join(""))), whole)
      if (whole.at(-1) === "error") errors += 1
    }
    assert.isAbove(errors, 50)
  })

  it("the parser accepts inline commands with quotes, and ignores empty commands", () => {
    assert.deepStrictEqual(parse([" PING  now \r\n\r\n*0\r\n*-1\r\nSET \"a b\" '' NX\n"]), [
      ["PING", "now"],
      ["SET", "a b", "", "NX"]
    ])
  })

  it.each([
    "*x\r\n",
    "*99999999\r\n",
    "*1\r\nPING\r\n",
    "*1\r\n$-5\r\n",
    "*1\r\n$99999999999\r\n",
    "GET \"a\r\n",
    "GET \"a\\n\"\r\n",
    "x".repeat(1_100)
  ])("the parser returns the preceding command before it reports a protocol error (case %#)", (bytes) => {
    assert.deepStrictEqual(parse([`PING\r\n${bytes}`]), [["PING"], "error"])
  })
})

it("A reply is encoded in the client's protocol version", () => {
  const reply = [
    2 ** 62,
    "é",
    new Status("OK"),
    new RedisError("ERR a\nb"),
    null,
    nullArray,
    new MapReply([["a", 1]])
  ] as const
  const common = "*7\r\n:4611686018427387904\r\n$1\r\né\r\n+OK\r\n-ERR a b\r\n"
  assert.strictEqual(encode(reply, 2), `${common}$-1\r\n*-1\r\n*2\r\n$1\r\na\r\n:1\r\n`)
  assert.strictEqual(encode(reply, 3), `${common}_\r\n_\r\n%1\r\n$1\r\na\r\n:1\r\n`)
})

it("A boolean reply is an integer in RESP2", () => {
  assert.strictEqual(encode([true, false], 2), "*2\r\n:1\r\n:0\r\n")
  assert.strictEqual(encode([true, false], 3), "*2\r\n#t\r\n#f\r\n")
})
