/**
 * Simulated Redis lock clients. Each command may go to another node, because the port keeps no state about a lock.
 */
import { Deferred, Effect, Option } from "effect"
import { SecureRandom } from "effect/crypto"
import { Limits } from "../../../src/api/Limits.ts"
import { LockName } from "../../../src/lock/Identifiers.ts"
import { Pacer } from "../../../src/ports/CpuPacer.ts"
import { BatchQuota } from "../../../src/ports/redis/BatchQuota.ts"
import { makeClient } from "../../../src/ports/redis/ClientState.ts"
import { CommandDispatcher } from "../../../src/ports/redis/CommandDispatcher.ts"
import { CommandSequencer } from "../../../src/ports/redis/CommandSequencer.ts"
import { Failover } from "../../../src/ports/redis/Failover.ts"
import * as LockBackend from "../../../src/ports/redis/LockBackend.ts"
import { type Pushes, RedisError, type Reply } from "../../../src/ports/redis/Reply.ts"
import { ScriptCache } from "../../../src/ports/redis/Scripts.ts"
import type { Caller } from "../../../src/server/access/Caller.ts"
import { LocalNode, localNodeOf } from "../../../src/server/LocalNodeState.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import { pickAt } from "../../../src/sim/FaultSchedule.ts"
import type { Holding } from "../../../src/sim/MutualExclusionChecker.ts"
import { beginPortAcquire } from "./AuthorizationOracle.ts"
import { awaitKey, callerOf } from "./ClientAuth.ts"
import { mutexName } from "./EtcdProgram.ts"
import type { ProgramContext } from "./NodeHarness.ts"
import { bytesFrom, limits, type Running } from "./NodeHost.ts"

/**
 * With a second key, the script acquires the first lock only if the second is free. Without a TTL the lock never
 * expires, so a grant that its client does not know of would block the lock for the rest of the run.
 */
const acquireScript = `if KEYS[2] and redis.call('exists', KEYS[2]) == 1 then return false end
  local taken
  if ARGV[2] == '' then taken = redis.call('set', KEYS[1], ARGV[1], 'NX')
  else taken = redis.call('set', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) end
  return taken and redis.call('get', 'holdfast:token:' .. KEYS[1])`
const releaseScript = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"
const extendScript =
  "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('pexpire', KEYS[1], ARGV[2]) end return 0"

/** Two locks that the acquire script never lets be held at the same time. */
const pair: ReadonlyArray<string> = ["redis/a", "redis/b"]

/** The etcd clients of a run compete for this lock too. */
const single = mutexName

/** An acquire that ended in an error or a timeout, and may still have been granted. */
interface UncertainAcquire {
  readonly lock: string
  readonly value: string
}

interface Attempt extends ProgramContext {
  readonly value: string
  readonly uncertain: Array<UncertainAcquire>
}

/** Acquires, extends and releases one lock of the pair after another, until the run ends. */
export const runProgram = (context: ProgramContext): Effect.Effect<void> =>
  repeatAttempts(context, context.scenario.clients.thinkMillisMax, usePair)

/** Polls for one lock and holds it briefly, so that its acquires often wait in the queue. */
export const runPolling = (context: ProgramContext): Effect.Effect<void> => repeatAttempts(context, 50, useSingle)

const repeatAttempts = (
  context: ProgramContext,
  thinkMillisMax: number,
  use: (attempt: Attempt) => Effect.Effect<void>
) =>
  Effect.gen(function*() {
    const { host, isClosing, rng } = context
    const uncertain: Array<UncertainAcquire> = []
    yield* awaitKey(context)
    for (let count = 1; !isClosing(); count++) {
      yield* Effect.sleep(Math.ceil(rng.next() * thinkMillisMax) + 10)
      yield* use({ ...context, uncertain, value: `${host.name}/${count}` })
    }
    // Only doubtful acquires are released, so a grant behind a "not acquired" reply remains and fails the run.
    yield* Effect.sleep(lateMillis)
    for (const { lock, value } of uncertain) yield* release({ ...context, uncertain, value }, lock)
  })

/** The maximum delay after which a command may still take effect. */
const lateMillis = 3000

/** Runs the acquire script, and returns the fencing token, or 0 if the lock was not acquired. */
const tryAcquire = Effect.fnUntraced(function*(attempt: Attempt, names: ReadonlyArray<string>, ttl: number | null) {
  const { uncertain, value } = attempt
  const reply = yield* send(attempt, "EVAL", acquireScript, `${names.length}`, ...names, value, `${ttl ?? ""}`)
  if (reply !== noReply) return Number(reply)
  uncertain.push({ lock: names[0]!, value })
  return 0
})

/** Retries until a node replies that the lock is released or was not held, or the client has lost its permission. */
const release = (attempt: Attempt, lock: string) =>
  Effect.repeat(Effect.delay(send(attempt, "EVAL", releaseScript, "1", lock, attempt.value), 10), {
    until: (reply) => reply !== noReply || !isPermitted(attempt, lock)
  })

const isPermitted = ({ host, keyring, oracle: { accountModel } }: Attempt, lock: string): boolean =>
  host.account === null ||
  accountModel.some(callerOf(keyring, host).key, lock, accountModel.changes, accountModel.changes)

const hold = (
  { holdings, host, now, violations, stats }: Attempt,
  name: string,
  token: number,
  until: () => number
) => {
  stats.redisLocks += 1
  if (host.account !== null) stats.redisLocksByKey += 1
  const lock = { lock: LockName.make(name), owner: "", mode: "exclusive", permits: 1 } as const
  const holding: Holding = { ...lock, client: host.name, token, until, isOver: false }
  if (until() > now()) violations.check("mutual exclusion", () => holdings.begin(holding))
  return holding
}

/** A client relies on nine tenths of the TTL, counted from when it sent the command. */
const leaseEnd = ({ host }: Attempt, sentAt: number, ttl: number | null): number =>
  ttl === null ? Infinity : sentAt + 0.9 * ttl / host.clock.rate

const useSingle = Effect.fnUntraced(function*(attempt: Attempt) {
  const { uncertain, host, now, rng, violations, scenario: { clients: { ttlMillis } }, value } = attempt
  const [uncertainBefore, until] = [uncertain.length, leaseEnd(attempt, now(), ttlMillis)]
  const token = yield* tryAcquire(attempt, [single], ttlMillis)
  if (token > 0) {
    const holding = hold(attempt, single, token, () => until)
    yield* Effect.sleep(Math.ceil(rng.next() * 50))
    holding.isOver = true
  } else if (uncertain.length === uncertainBefore) {
    yield* Effect.sleep(Math.ceil(rng.next() * 50))
    const holder = yield* send(attempt, "GET", single)
    if (holder === value) violations.report(`${host.name} holds ${single} after the reply "not acquired"`)
    return
  }
  yield* release(attempt, single)
})

const usePair = Effect.fnUntraced(function*(attempt: Attempt) {
  const {
    uncertain,
    holdings,
    host,
    now,
    rng,
    violations,
    scenario: { clients: { holdMillisMax, ttlMillis } },
    value
  } = attempt
  const names = rng.chance(0.5) ? pair : pair.toReversed()
  const [own = "", other = ""] = names
  const ttl = rng.chance(0.3) ? null : ttlMillis
  let until = leaseEnd(attempt, now(), ttl)
  const uncertainBefore = uncertain.length
  const token = yield* tryAcquire(attempt, names, ttl)
  if (token === 0) return uncertain.length > uncertainBefore ? yield* Effect.asVoid(release(attempt, own)) : undefined
  const holding = hold(attempt, own, token, () => until)
  const [rival] = holdings.holdersOf(LockName.make(other))
  if (until > now() && rival !== undefined) violations.report(`${host.name} holds ${own} while ${rival} holds ${other}`)
  // A retry with the same value must not be granted the lock again.
  if (rng.chance(0.3) && (yield* tryAcquire(attempt, names, ttl)) > 0) {
    if (until > now()) violations.report(`${host.name} is granted ${own} a second time`)
  }
  yield* Effect.sleep(Math.ceil(rng.next() * ttlMillis))
  const extendedAt = now()
  if (ttl !== null && (yield* send(attempt, "EVAL", extendScript, "1", own, value, `${ttl}`)) === 1) {
    until = leaseEnd(attempt, extendedAt, ttl)
    yield* Effect.sleep(Math.ceil(rng.next() * holdMillisMax))
  }
  holding.isOver = true
  return yield* Effect.asVoid(release(attempt, own))
})

/** Stands for the reply to a command that failed or timed out. */
const noReply = Symbol("no reply")

/**
 * Sends one command to a random node. Another command follows, either in the same batch or after a random delay, which
 * ends a wait in the queue.
 */
const send = Effect.fnUntraced(function*(context: ProgramContext, ...text: ReadonlyArray<string>) {
  const { cluster: { up }, host, keyring, rng, scenario: { clients } } = context
  if (up.length === 0) return noReply
  const [node, caller] = [pickAt(up, rng.next()), callerOf(keyring, host)]
  if (!(yield* node.auth.authenticate(caller))) return noReply
  const dispatcher = yield* connect(context, node, caller)
  const granted = text[1] === acquireScript ? beginPortAcquire(context, node, caller, text[3]!) : undefined
  const response = Deferred.makeUnsafe<Reply | Pushes>()
  const sequencer = new CommandSequencer({
    dispatcher,
    pacer: new Pacer((resume) => resume()),
    batchQuota: new BatchQuota(() => Infinity),
    onReplies: ([first]) => void Deferred.doneUnsafe(response, Effect.succeed(first ?? null)),
    onFailover: () => sequencer.stop()
  })
  sequencer.add(text)
  if (rng.chance(0.3)) sequencer.add(["EXISTS", ...pair])
  const successor = Effect.delay(Effect.sync(() => sequencer.add(["PING"])), Math.ceil(rng.next() * 50))
  const running = Effect.andThen(Effect.all([sequencer.run, successor], { concurrency: 2 }), Effect.never)
  const reply = yield* Effect.timeoutOption(Effect.raceFirst(Deferred.await(response), running), clients.timeoutMillis)
  if (Option.isNone(reply) || reply.value instanceof RedisError) return noReply
  if (Number(reply.value) > 0) granted?.()
  return reply.value
})

const connect = Effect.fnUntraced(function*({ rng }: ProgramContext, { auth, node }: Running, caller: Caller) {
  const client = makeClient(1, { host: "127.0.0.1", port: 6379 }, caller)
  const mayUse = (name: string) => auth.guard?.permissionsOf(caller)?.allows("acquire", name) ?? true
  const makeBackend = yield* LockBackend.make((_, name) => mayUse(name)).pipe(
    Effect.provideService(Locks, auth.locks),
    Effect.provideService(LocalNode, localNodeOf(node)),
    Effect.provideService(Limits, limits),
    Effect.provideService(SecureRandom.SecureRandom, SecureRandom.make(bytesFrom(rng)))
  )
  return new CommandDispatcher({
    client,
    backend: makeBackend(client),
    scripts: new ScriptCache(),
    failover: new Failover(node),
    pacer: new Pacer((resume) => resume()),
    flush: null,
    nowMillis: () => 0,
    authenticate: () => Effect.void,
    needsAuthentication: () => false,
    onRejection: () => {}
  })
})
