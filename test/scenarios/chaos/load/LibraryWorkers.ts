/**
 * Chaos clients that use the client library over RPC. They record the library's guarantee: while it reports a lock as
 * held, the cluster grants it to no one else.
 */
import { Context, Effect, Exit, Layer, Random, Scope } from "effect"
import { type Lock, LockClient } from "../../../../src/index.ts"
import type { TestNode } from "../../../support/TestNode.ts"
import type { ChaosContext } from "./HttpClient.ts"
import { contended, oneOf, within } from "./Workers.ts"

const ttlMillis = 3_000
const waitMillisMax = 1_000
const holdMillisMax = 60

export const libraryWorker = Effect.fnUntraced(function*(
  context: ChaosContext,
  client: string,
  nodes: ReadonlyArray<TestNode>
) {
  const addresses = nodes.map(({ host = "127.0.0.1", rpcPort }) => `${host}:${rpcPort}`)
  const layer = LockClient.layerRpc({ nodes: addresses, ttl: ttlMillis, label: client })
  const locks = Context.get(yield* Effect.orDie(Layer.build(layer)), LockClient)
  for (let count = 1; !context.isOver; count += 1) {
    const name = yield* oneOf(contended)
    yield* holdOnce(context, locks, { client, name, owner: `${client}/${count}` })
    yield* Effect.sleep(yield* Random.nextIntBetween(0, holdMillisMax))
  }
}, Effect.scoped)

interface Identity {
  readonly client: string
  readonly name: string
  readonly owner: string
}

const holdOnce = Effect.fnUntraced(function*(context: ChaosContext, locks: LockClient["Service"], identity: Identity) {
  const { recorder } = context
  const { name, owner } = identity
  const scope = yield* Scope.make()
  const start = recorder.now()
  const shouldWait = yield* Random.nextBoolean
  const acquire = shouldWait
    ? locks.acquire(name, { owner, wait: yield* Random.nextIntBetween(1, waitMillisMax) })
    : locks.tryAcquire(name, { owner })
  const lock = yield* acquire.pipe(Scope.provide(scope), Effect.orElseSucceed((error): Refused => ({ refused: error })))
  const end = recorder.now()
  const operation = { ...identity, op: "acquire", token: null, start, end } as const
  // The library may first have been granted the lock in sessions that it had to abandon, at most one per lease.
  const abandoned = 1 + Math.floor((end - start) / (0.9 * ttlMillis * 1e6))
  for (let session = 0; session < abandoned; session += 1) recorder.note({ ...operation, result: "unknown" })
  if ("refused" in lock) {
    if (lock.refused._tag === "LockHeld") recorder.note({ ...operation, result: "held" })
    return
  }
  const token = yield* Effect.orElseSucceed(lock.token, () => null)
  // Without a token, the lock is already lost, and the grant counts as one of the unknown outcomes.
  if (token !== null) {
    // The library does not expose the lease, so each check is recorded with a lease of 0.
    recorder.note({ ...operation, token, result: "ok", leaseMs: 0 })
    yield* use(context, lock, { ...identity, token })
  }
  const releasing = recorder.now()
  yield* Scope.close(scope, Exit.void)
  if (token !== null) {
    // The library does not report whether the lock was still held at release.
    recorder.note({ ...identity, op: "release", token, result: "unknown", start: releasing, end: recorder.now() })
  }
})

interface Refused {
  readonly refused: Effect.Error<ReturnType<LockClient["Service"]["acquire"]>>
}

/** Repeatedly checks that the lock is held. Occasionally holds it for longer than the TTL, to exercise renewals. */
const use = Effect.fnUntraced(
  function*({ recorder }: ChaosContext, lock: Lock, held: Identity & { readonly token: number }) {
    const checks = (yield* within(0.03)) ? 80 : yield* Random.nextIntBetween(0, 3)
    for (let check = 0; check <= checks; check += 1) {
      const start = recorder.now()
      const isHeld = yield* Effect.isSuccess(lock.assertHeld)
      if (!isHeld) return
      recorder.note({ ...held, op: "renew", result: "ok", start, end: recorder.now(), leaseMs: 0 })
      yield* Effect.sleep(yield* Random.nextIntBetween(0, holdMillisMax))
    }
  }
)
