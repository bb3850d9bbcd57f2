/** A holder and two waiters of one lock, which must run undisturbed through the events at an issuer. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { run } from "../../support/Holdfast.ts"
import { finish } from "../../support/Process.ts"
import { until } from "../../support/Until.ts"
import { Setup, untilResponds } from "./Setup.ts"

/** Starts `program.ts` with only a token and the cluster's certificate. */
export const startProgram = (tokenFile: string, ...args: ReadonlyArray<string>) =>
  Setup.use(({ certificateFile }) =>
    run(args, {
      program: [process.execPath, join(import.meta.dirname, "program.ts")],
      env: { HOLDFAST_KEY_FILE: tokenFile, HOLDFAST_CA_FILE: certificateFile }
    })
  )

interface LockState {
  readonly holders: ReadonlyArray<{ readonly token: number; readonly heldMs: number; readonly expiresInMs: number }>
  readonly queue: ReadonlyArray<{ readonly waitedMs: number }>
}

const stateOf = Effect.fnUntraced(function*(lock: string, waiters: number) {
  const { cluster, observerKey } = yield* Setup
  const pattern = new RegExp(`^200 (?=.*"holders":\\[\\{)(.*?"position"){${waiters}}`)
  const path = `/v1/locks/${encodeURIComponent(lock)}/explain`
  const response = yield* untilResponds(cluster.nodes[0]!, path, pattern, observerKey)
  const { holders: [grant], queue }: LockState = JSON.parse(response.slice("200 ".length))
  return { ...grant!, queue, expiresAt: performance.now() + grant!.expiresInMs }
})

/** Starts a command that holds the lock until its input ends, and a waiter over RPC and over HTTP. */
export const contend = Effect.fnUntraced(function*(lock: string, tokenFile: string) {
  const { certificateFile, cluster, rpc } = yield* Setup
  const env = { HOLDFAST_NODES: rpc, HOLDFAST_KEY_FILE: tokenFile, HOLDFAST_CA_FILE: certificateFile }
  const holder = yield* run(["run", lock, "--ttl", "30s", "--", "cat"], { env })
  yield* stateOf(lock, 0)
  const urls = cluster.nodes.map(({ httpPort }) => `https://127.0.0.1:${httpPort}`).join()
  const waiters = yield* Effect.forEach([rpc, urls], (nodes) => startProgram(tokenFile, nodes, lock))
  const initial = yield* stateOf(lock, 2)
  return {
    /** Waits until the holder has renewed the same grant, and checks that no waiter has joined the queue again. */
    assertUndisturbed: Effect.fnUntraced(function*(event: string, includesWaiters: boolean) {
      const before = yield* stateOf(lock, 2)
      const isUndisturbed = ({ expiresAt, heldMs, queue, token }: typeof initial) => {
        // The hold and the waits are measured by the same clock, so they grow by the same amount.
        const elapsedMs = heldMs - initial.heldMs
        const isQueued = queue.every(({ waitedMs }, at) => waitedMs - initial.queue[at]!.waitedMs > elapsedMs - 100)
        return token === initial.token && expiresAt > before.expiresAt + 5_000 && (isQueued || !includesWaiters)
      }
      const attempt = Effect.filterOrFail(stateOf(lock, 2), isUndisturbed, (now) => JSON.stringify({ initial, now }))
      yield* until(`${lock} is undisturbed by ${event}`, Effect.delay(attempt, 250), 120_000)
    }),
    assertCompletes: Effect.gen(function*() {
      assert.include(yield* finish(holder), { code: 0 }, "a holder completes its command")
      for (const waiter of waiters) {
        assert.include(yield* finish(waiter), { code: 0, stdout: "acquired\n" }, "a waiter then gets the lock")
      }
    })
  }
})
