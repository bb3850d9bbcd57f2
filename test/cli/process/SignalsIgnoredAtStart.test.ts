/**
 * Which of the signals recorded by `bin/holdfast.js` stay ignored.
 */
import { afterEach, assert, it, vi } from "@effect/vitest"
import { Effect } from "effect"

afterEach(() => {
  vi.unstubAllEnvs()
})

const ignoredBy = (mask: string) =>
  Effect.promise(async () => {
    vi.stubEnv("HOLDFAST_STARTED_IGNORING", `SigIgn:\t${mask}`)
    vi.resetModules()
    const { ignored } = await import("../../../src/cli/process/SignalsIgnoredAtStart.ts")
    return [...ignored]
  })

it.effect("signals ignored by nohup and `&` stay ignored, but SIGPIPE, which systemd ignores, does not", () =>
  Effect.gen(function*() {
    assert.deepStrictEqual(yield* ignoredBy("0000000000001007"), ["SIGHUP", "SIGINT", "SIGQUIT"])
    assert.deepStrictEqual(yield* ignoredBy("0000000000001000"), [])
  }))
