/**
 * Which signals stay ignored, as the first lines of `bin/holdfast.js` write them down.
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
    const { ignored } = await import("../../../src/cli/process/IgnoredSignals.ts")
    return [...ignored]
  })

it.effect("Signals of nohup and of `&` stay ignored, and SIGPIPE, which systemd ignores, does not", () =>
  Effect.gen(function*() {
    assert.deepStrictEqual(yield* ignoredBy("0000000000001007"), ["SIGHUP", "SIGINT", "SIGQUIT"])
    assert.deepStrictEqual(yield* ignoredBy("0000000000001000"), [])
  }))
