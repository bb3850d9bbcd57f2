/**
 * A simulated client of etcd's mutex recipe. Each call may go to a different node. It polls where a real client would
 * watch its predecessor.
 */
import { Effect, Option } from "effect"
import { SecureRandom } from "effect/crypto"
import { LockName } from "../../../src/lock/Identifiers.ts"
import { type Backend, type Client, makeBackend } from "../../../src/ports/etcd/Backend.ts"
import type { GrpcError } from "../../../src/ports/etcd/grpc/GrpcError.ts"
import * as Kv from "../../../src/ports/etcd/Kv.ts"
import { grantLease, renewLease } from "../../../src/ports/etcd/LeaseCalls.ts"
import { queueKey } from "../../../src/ports/etcd/LeaseIds.ts"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import { localNodeOf } from "../../../src/server/LocalNodeState.ts"
import { pickAt } from "../../../src/sim/FaultSchedule.ts"
import type { Holding } from "../../../src/sim/MutualExclusionChecker.ts"
import { beginPortAcquire } from "./AuthorizationOracle.ts"
import { awaitKey, callerOf } from "./ClientAuth.ts"
import type { ProgramContext } from "./NodeHarness.ts"
import { bytesFrom, limits, type Running } from "./NodeHost.ts"

export const mutexName = "ports/a"
const ttlSeconds = 2

/** Acquires and releases the lock until the run ends. */
export const runMutex = (context: ProgramContext): Effect.Effect<void> =>
  Effect.gen(function*() {
    const { isClosing, rng, scenario: { clients } } = context
    yield* awaitKey(context)
    while (!isClosing()) {
      yield* Effect.sleep(Math.ceil(rng.next() * clients.thinkMillisMax) + 10)
      yield* holdOnce(context)
    }
  })

const holdOnce = Effect.fnUntraced(function*(context: ProgramContext) {
  const { holdings, host, now, rng, violations, scenario: { clients }, stats } = context
  const deadline = (sentAt: number) => sentAt + 0.9 * ttlSeconds * 1000 / host.clock.rate
  let until = deadline(now())
  const granted = yield* callAnyNode(context, (backend, client) => grantLease(backend, client, ttlSeconds))
  if (granted === null) return
  const lease = granted.id
  const renew = Effect.suspend(() => {
    const sentAt = now()
    return Effect.map(callAnyNode(context, (backend, client) => renewLease(backend, client, lease)), (response) => {
      if (response !== null && response.ttl > 0) until = deadline(sentAt)
      return response?.ttl !== 0
    })
  })
  const token = yield* acquire(context, lease, renew)
  if (token === null) return
  stats.etcdLocks += 1
  if (host.account !== null) stats.etcdLocksByKey += 1
  const claim = { lock: LockName.make(mutexName), owner: "", mode: "exclusive", permits: 1 } as const
  const holding: Holding = { ...claim, client: host.name, token, until: () => until, isOver: false }
  if (until > now()) violations.check("mutual exclusion", () => holdings.begin(holding))
  yield* Effect.sleep(Math.ceil(rng.next() * clients.holdMillisMax))
  if (rng.chance(0.5)) yield* renew
  yield* Effect.sleep(Math.ceil(rng.next() * clients.holdMillisMax))
  holding.isOver = true
  const unlock = Messages.DeleteRangeRequest.make({ key: queueKey(mutexName, lease) })
  yield* callAnyNode(context, (backend, client) => Kv.deleteRange(backend, client, unlock))
})

const { compareTargets, sortOrders, sortTargets } = Messages

const queue = {
  key: Buffer.from(`${mutexName}/`),
  rangeEnd: Buffer.from(`${mutexName}0`),
  limit: 1,
  sortTarget: sortTargets.create
}

/** Queues for the lock, and returns the token once no other key is ahead. Returns null if the client gives up. */
const acquire = Effect.fnUntraced(function*(context: ProgramContext, lease: bigint, renew: Effect.Effect<boolean>) {
  const key = queueKey(mutexName, lease)
  const enqueue = Messages.TxnRequest.make({
    compare: [{ key, target: compareTargets.create }],
    success: [{ put: { key, lease } }, { range: { ...queue, sortOrder: sortOrders.ascend } }]
  })
  const entered = yield* callAnyNode(context, (backend, client, node) => {
    const accepted = beginPortAcquire(context, node, client.caller, mutexName)
    return Effect.tap(Kv.txn(backend, client, enqueue), Effect.sync(accepted))
  })
  if (entered === null) return null
  const revision = entered.header!.revision!
  const [, first] = entered.responses!
  if (first!.range!.kvs![0]!.createRevision === revision) return Number(revision)
  const ahead = Messages.RangeRequest.make({
    ...queue,
    sortOrder: sortOrders.descend,
    maxCreateRevision: revision - 1n
  })
  while (!context.isClosing() && (yield* renew)) {
    const found = yield* callAnyNode(context, (backend, client) => Kv.range(backend, client, ahead))
    if (found?.kvs?.length === 0) return Number(found.header!.revision)
    yield* Effect.sleep(50)
  }
  return null
})

/** Sends a call to a random running node. Returns null if the call fails or times out. */
const callAnyNode = Effect.fnUntraced(function*<A>(
  context: ProgramContext,
  call: (backend: Backend, client: Client, node: Running) => Effect.Effect<A, GrpcError>
) {
  const { cluster: { up }, host, keyring, rng, scenario: { clients } } = context
  if (up.length === 0) return null
  const running = pickAt(up, rng.next())
  const { auth: { authenticate, guard, locks }, node } = running
  const backend = makeBackend({
    locks,
    node: localNodeOf(node),
    guard,
    limits,
    random: SecureRandom.make(bytesFrom(rng))
  })
  const client: Client = {
    caller: callerOf(keyring, host),
    label: host.name,
    timeoutMillis: clients.timeoutMillis,
    isEncrypted: false,
    reserveWatch: () => null,
    onRejected: () => {}
  }
  if (!(yield* authenticate(client.caller))) return null
  const response = Effect.option(call(backend, client, running))
  return Option.getOrNull(Option.flatten(yield* Effect.timeoutOption(response, clients.timeoutMillis)))
})
