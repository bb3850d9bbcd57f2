/** The decisions that a restore needs from the operator, as flags or at a terminal. */
import { NodeServices } from "@effect/platform-node"
import { assert, describe, it } from "@effect/vitest"
import { type Cause, Effect, Option, Queue, Stdio, Terminal } from "effect"
import { TestClock } from "effect/testing"
import type { AccessTable } from "../../../src/access/AccessTable.ts"
import { decide, type DecisionFlags } from "../../../src/cli/flags/RestoreDecisions.ts"
import { key, secured, stderr } from "../kubernetes/Fixtures.ts"

const none: DecisionFlags = {
  longestTtl: Option.none(),
  grantNow: false,
  keepKeys: false,
  forgetKeys: false,
  acceptOldBackup: false
}
const withKey = secured(1, { keys: [key("leaked")] })

/** The test clock starts at 0. */
const wallMillis = 1
const yearMillis = 365 * 86_400_000

const args = Effect.succeed(["snapshot", "restore", "my backup"])

const inScript = (flags: Partial<DecisionFlags>, access: AccessTable | null, stdio: Partial<Stdio.Stdio> = {}) =>
  Effect.provide(decide({ ...none, ...flags }, access && { access, wallMillis }), [
    NodeServices.layer,
    Stdio.layerTest({ args, ...stdio })
  ])

const errorOf = (...given: Parameters<typeof inScript>) =>
  Effect.map(Effect.flip(inScript(...given)), ({ message }) => message)

/** Presses the keys, and then ends the input as Ctrl-C does. */
const atTerminal = Effect.fnUntraced(function*(...names: ReadonlyArray<string>) {
  const input = yield* Queue.unbounded<Terminal.UserInput, Cause.Done>()
  for (const name of names) {
    const pressed = { name, ctrl: false, meta: false, shift: false }
    yield* Queue.offer(input, { input: name.length === 1 ? Option.some(name) : Option.none(), key: pressed })
  }
  yield* Queue.end(input)
  const terminal = Terminal.make({
    columns: Effect.succeed(120),
    rows: Effect.succeed(40),
    size: Queue.unbounded<Terminal.Size, Cause.Done>(),
    readInput: Effect.succeed(input),
    readLine: Effect.never,
    display: () => Effect.void
  })
  const stdio = Stdio.layerTest({ stdinIsTerminal: Effect.succeed(true), stdoutIsTerminal: Effect.succeed(true) })
  return yield* decide(none, { access: withKey, wallMillis }).pipe(
    Effect.provideService(Terminal.Terminal, terminal),
    Effect.provide([NodeServices.layer, stdio])
  )
})

describe("A restore without a terminal", () => {
  it.effect("lists the backup's keys, and prints its command with a placeholder for each decision", () =>
    Effect.gen(function*() {
      const message = yield* errorOf({}, withKey)
      assert.include(message, "\n  key leaked of account ci (admin)\n")
      assert.match(message, /\n {2}holdfast snapshot restore 'my backup' --longest-ttl TIME KEYS$/)
      assert.match(yield* errorOf({ grantNow: true }, withKey), /'my backup' KEYS$/)
      assert.match(yield* errorOf({ keepKeys: true }, withKey), /'my backup' --longest-ttl TIME$/)
    }))

  it.effect("asks for the longest minimum hold too", () =>
    Effect.map(errorOf({}, withKey), (message) => assert.include(message, "the longest TTL or minimum hold")))

  it.effect("needs a decision about the clock only if the backup is more than a year old", () =>
    Effect.gen(function*() {
      const decided = { grantNow: true, keepKeys: true }
      yield* Effect.andThen(TestClock.setTime(wallMillis + yearMillis), inScript(decided, withKey))
      yield* TestClock.adjust(1)
      assert.match(yield* errorOf(decided, withKey), /1971-01-01.* is 365d old[^]*--accept-old-backup[^]* CLOCK$/)
      yield* inScript({ ...decided, acceptOldBackup: true }, withKey)
    }))

  it.effect("does not ask if only its input is a terminal, because the question would be invisible", () =>
    Effect.gen(function*() {
      assert.include(yield* errorOf({}, withKey, { stdinIsTerminal: Effect.succeed(true) }), "TIME KEYS")
    }))

  it.effect.each(
    [
      ["the backup has an identity", secured(1, { identities: [{ issuer: "kubernetes", subject: "worker" }] })],
      ["anonymous clients have a permission", secured(1, { name: "anonymous" })],
      ["the backup is not known yet", null]
    ] as const
  )(
    "needs a decision about keys if %s",
    ([, access]) => Effect.map(errorOf({ grantNow: true }, access), (message) => assert.match(message, / KEYS$/))
  )

  it.effect("needs no decision about keys if the backup has no valid key", () =>
    Effect.gen(function*() {
      const decisions = yield* inScript({ longestTtl: Option.some(0) }, secured(1, { keys: [key("expired", -1)] }))
      assert.deepStrictEqual(decisions, { longestTtl: 0, grantNow: false, forgetKeys: false, acceptOldBackup: false })
    }))

  it.effect.each([{ grantNow: true, longestTtl: Option.some(1) }, { keepKeys: true, forgetKeys: true }])(
    "rejects contradictory flags (%#)",
    (flags) => Effect.map(errorOf(flags, withKey), (message) => assert.include(message, "not both"))
  )
})

describe("A restore at a terminal", () => {
  it.effect("asks for the longest TTL until the input is a duration, and lists the keys", () =>
    Effect.gen(function*() {
      const decisions = yield* atTerminal("return", "return", "9", "return", "m", "return", "return")
      assert.deepStrictEqual(decisions, {
        longestTtl: 540_000,
        grantNow: false,
        forgetKeys: true,
        acceptOldBackup: false
      })
      assert.include(yield* stderr, "key leaked of account ci (admin)")
    }))

  it.effect("grants immediately and keeps the keys only if the operator selects that", () =>
    Effect.gen(function*() {
      const decisions = yield* atTerminal("down", "return", "down", "return")
      assert.deepStrictEqual(decisions, { longestTtl: 0, grantNow: true, forgetKeys: false, acceptOldBackup: false })
    }))

  it.effect("restores a backup that is more than a year old only if the operator confirms the clock", () =>
    Effect.gen(function*() {
      yield* TestClock.setTime(2 * yearMillis)
      const rest = ["down", "return", "return"]
      assert.include((yield* Effect.flip(atTerminal("return", ...rest))).message, "canceled")
      assert.isTrue((yield* atTerminal("y", ...rest)).acceptOldBackup)
    }))

  it.effect("fails if the input ends before the last answer", () =>
    Effect.gen(function*() {
      assert.include((yield* Effect.flip(atTerminal("down", "return"))).message, "canceled")
    }))
})
