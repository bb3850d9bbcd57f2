/**
 * Checks that the commands of real libraries share commits. The commands are recorded at a Redis server and replayed on
 * an in-memory cluster. Each kind of operation is then pipelined 1,000 times, on copies of its locks.
 */
import { assert } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { TestClock } from "effect/testing"
import { keyCommands, keysOf } from "../../../src/ports/redis/KeyCommands.ts"
import { ScriptCache } from "../../../src/ports/redis/Scripts.ts"
import { cluster, connect, withoutWaiting } from "../../ports/redis/support/MemoryPort.ts"
import { open } from "../../ports/redis/support/RawRedis.ts"

type Words = ReadonlyArray<string>

/** Starts to record the commands that clients send to a Redis server. The result ends the recording. */
export const record = Effect.fnUntraced(function*(port: number) {
  const monitor = yield* open({ port })
  yield* monitor.ask("MONITOR")
  return Effect.gen(function*() {
    yield* (yield* open({ port })).ask("ECHO", "end of recording")
    const commands: Array<Words> = []
    while (true) {
      const line = yield* monitor.next
      if (typeof line !== "string") return assert.fail("Redis has ended the recording")
      if (line.includes("end of recording")) return commands
      if (!/^\S+ \[\d+ lua\]/.test(line)) commands.push(wordsOf(line))
    }
  })
})

/** `MONITOR` quotes words like JSON, except for two escapes. */
const wordsOf = (line: string): Words =>
  line.match(/"(\\.|[^"\\])*"/g)!.map((word) => JSON.parse(word.replaceAll(/\\./g, (one) => escapes[one] ?? one)))

const escapes: Readonly<Record<string, string>> = { "\\x": "\\u00", "\\a": "\\u0007" }

const keysIn = ([name = "", ...args]: Words): Words => {
  if (/^eval/i.test(name)) return args.slice(2, 2 + Number(args[1]))
  const command = keyCommands.get(name.toUpperCase())
  return command === undefined ? [] : keysOf(command, args)
}

/** The clock stands still, so that no lock expires and all copies have the same TTL. */
const inNewCluster = Effect.provide(Layer.provideMerge(cluster, TestClock.layer()), { local: true })

/** Returns how many kinds of operation were checked. */
export const assertBatched = Effect.fnUntraced(
  function*(commands: ReadonlyArray<Words>) {
    const scripts = new ScriptCache()
    const { ask } = yield* connect({ scripts, locks: withoutWaiting })
    const kinds = new Set<string>()
    for (const words of commands) {
      const [name = "", script] = words
      if (/^script$/i.test(name)) yield* ask(words)
      const keys = keysIn(words)
      if (keys.length === 0) continue
      const values = (yield* ask(["MGET", ...keys])) as ReadonlyArray<string | null>
      if (String(yield* ask(words)).startsWith("-NOSCRIPT")) continue
      const holders = values.map((value) => value === null ? "free" : words.includes(value) ? "own" : "other")
      const kind = [name.toUpperCase(), /^eval/i.test(name) ? script : words.length, holders].join(" ")
      if (!kinds.has(kind)) yield* assertCopiesBatched(words, values, scripts)
      kinds.add(kind)
    }
    return kinds.size
  },
  Effect.scoped,
  inNewCluster
)

const suffixes = Array.from({ length: 1_001 }, (_, at) => `#${at}`)

/** `values` are those of the command's keys. The first copy runs alone, and gives the expected reply. */
const assertCopiesBatched = Effect.fnUntraced(
  function*(words: Words, values: ReadonlyArray<string | null>, scripts: ScriptCache) {
    const { ask, operations, pipeline } = yield* connect({ scripts, locks: withoutWaiting })
    const keys = keysIn(words)
    for (const [at, value] of values.entries()) {
      if (value !== null) {
        yield* pipeline(...suffixes.map((suffix) => ["SET", keys[at] + suffix, value, "NX", "EX", 60]))
      }
    }
    const [first, ...copies] = suffixes.map((suffix) => words.map((word) => keys.includes(word) ? word + suffix : word))
    const withoutSuffix = (reply: unknown) => JSON.stringify(reply).replaceAll(/#\d+/g, "")
    const expected = withoutSuffix(yield* ask(first!))
    operations.length = 0
    assert.deepStrictEqual([...new Set((yield* pipeline(...copies)).map(withoutSuffix))], [expected], words.join(" "))
    assert.isAtMost(operations.length, 20, words.join(" "))
  },
  Effect.scoped,
  inNewCluster
)
