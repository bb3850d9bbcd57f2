/**
 * A program that locks with a client of Redis. Each command may go to another node: none of them knows more of the lock
 * than the cluster does.
 */
import { Clock, Effect, Option } from "effect"
import { SecureRandom } from "effect/crypto"
import { Limits } from "../../api/Limits.ts"
import { LockName } from "../../lock/Identifiers.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { Locks } from "../../server/Locks.ts"
import type { Client } from "../../server/redis/Client.ts"
import * as ClusterGround from "../../server/redis/ClusterBackend.ts"
import { planOf } from "../../server/redis/Plan.ts"
import type { Reply } from "../../server/redis/Reply.ts"
import { Scripts } from "../../server/redis/Scripts.ts"
import { transact } from "../../server/redis/Transaction.ts"
import { pickAt } from "../Fault.ts"
import type { Holding } from "../Holdings.ts"
import { callerOf } from "./Doorway.ts"
import { bytesFrom, limits, type Running } from "./NodeHost.ts"
import type { WalkInContext } from "./WalkIn.ts"

/**
 * With a second lock it takes the first one only if the other is free, as two programs do that must not run together.
 * Without a time the lock has no end, and a grant that nobody knows of stays.
 */
const take = `if KEYS[2] and redis.call('exists', KEYS[2]) == 1 then return false end
  local taken
  if ARGV[2] == '' then taken = redis.call('set', KEYS[1], ARGV[1], 'NX')
  else taken = redis.call('set', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) end
  return taken and redis.call('get', 'holdfast:token:' .. KEYS[1])`
const release = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"
const extend =
  "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('pexpire', KEYS[1], ARGV[2]) end return 0"

/** Each of them excludes the other. */
const pair: ReadonlyArray<string> = ["redis/a", "redis/b"]
const lone: ReadonlyArray<string> = ["redis/c"]

/** Who was refused a lock has none, and who has heard nothing may have one. */
interface Refused {
  readonly own: string
  readonly value: string
  /** Null if no node has answered. */
  readonly by: Running | null
}

interface Visit extends WalkInContext {
  readonly value: string
  readonly refused: Array<Refused>
}

/** Takes one of the pair after the other until the run closes. */
export const runProgram = (context: WalkInContext): Effect.Effect<void> =>
  visiting(context, context.scenario.clients.thinkMillisMax, visitPair)

/** Asks for the lone lock again and again, and has it for a moment. */
export const runPolling = (context: WalkInContext): Effect.Effect<void> => visiting(context, 50, visitLone)

const visiting = (context: WalkInContext, thinkMillisMax: number, visit: (visit: Visit) => Effect.Effect<void>) =>
  Effect.gen(function*() {
    const { cluster, host, isClosing, rng } = context
    const refused: Array<Refused> = []
    for (let visits = 1; !isClosing(); visits++) {
      yield* Effect.sleep(Math.ceil(rng.next() * thinkMillisMax) + 10)
      yield* visit({ ...context, refused, value: `${host.name}/${visits}` })
    }
    yield* Effect.sleep(lateMillis)
    // A node that has crashed cannot take back any more what it has refused.
    for (const { by, own, value } of refused) {
      if (by === null || !cluster.up.includes(by)) yield* leave({ ...context, refused, value }, own)
    }
  }).pipe(Effect.provideService(Clock.Clock, context.host.clock.clock))

/** No command arrives later than this. */
const lateMillis = 3000

/** The token, or 0. */
const tryTake = (visit: Visit, names: ReadonlyArray<string>, ttlMillis: number | null) => {
  const { refused, value } = visit
  return Effect.map(
    ask(visit, "EVAL", take, `${names.length}`, ...names, value, `${ttlMillis ?? ""}`),
    ({ from, said }): number => {
      if (Number(said) > 0) return Number(said)
      refused.push({ own: names[0]!, value, by: from })
      return 0
    }
  )
}

/** Until a node says that the lock is released, or was not held. */
const leave = (visit: Visit, own: string) =>
  Effect.repeat(Effect.delay(ask(visit, "EVAL", release, "1", own, visit.value), 10), {
    until: ({ said }) => said !== null
  })

const begin = ({ holdings, host, now, rules, tally }: Visit, own: string, token: number, until: () => number) => {
  tally.redisLocks += 1
  const lock = { lock: LockName.make(own), owner: "", mode: "exclusive", permits: 1 } as const
  const holding: Holding = { ...lock, client: host.name, token, until, isOver: false }
  if (until() > now()) rules.check("mutual exclusion", () => holdings.begin(holding))
  return holding
}

const visitLone = Effect.fnUntraced(function*(visit: Visit) {
  const [own = ""] = lone
  const token = yield* tryTake(visit, lone, null)
  if (token === 0) return
  const holding = begin(visit, own, token, () => Infinity)
  yield* Effect.sleep(Math.ceil(visit.rng.next() * 50))
  holding.isOver = true
  yield* leave(visit, own)
})

const visitPair = Effect.fnUntraced(function*(visit: Visit) {
  const { holdings, host, now, rng, rules, scenario: { clients: { holdMillisMax, ttlMillis } }, value } = visit
  const names = rng.chance(0.5) ? pair : pair.toReversed()
  const [own = "", other = ""] = names
  const asked = rng.chance(0.3) ? null : ttlMillis
  const deadline = (sentAt: number) => asked === null ? Infinity : sentAt + 0.9 * asked / host.clock.rate
  let until = deadline(now())
  const token = yield* tryTake(visit, names, asked)
  if (token === 0) return
  const holding = begin(visit, own, token, () => until)
  const [rival] = holdings.holdersOf(LockName.make(other))
  if (until > now() && rival !== undefined) rules.breaks(`${host.name} holds ${own} while ${rival} holds ${other}`)
  // A client that has missed the answer may ask again, and has no right to the lock by its value.
  if (rng.chance(0.3) && (yield* tryTake(visit, names, asked)) > 0) {
    if (until > now()) rules.breaks(`${host.name} is given ${own} a second time`)
  }
  yield* Effect.sleep(Math.ceil(rng.next() * ttlMillis))
  const extendedAt = now()
  if (asked !== null && (yield* ask(visit, "EVAL", extend, "1", own, value, `${asked}`)).said === 1) {
    until = deadline(extendedAt)
    yield* Effect.sleep(Math.ceil(rng.next() * holdMillisMax))
  }
  holding.isOver = true
  yield* leave(visit, own)
})

interface Answer {
  readonly from: Running | null
  /** Null if there was no answer in time. */
  readonly said: Exclude<Reply, null> | null
}

const silence: Answer = { from: null, said: null }

/** One command to any node. Now and then the next command comes before it is answered. */
const ask = Effect.fnUntraced(function*(context: WalkInContext, ...command: ReadonlyArray<string>) {
  const { cluster: { up }, host, keyring, rng, scenario: { clients } } = context
  if (up.length === 0) return silence
  const node = pickAt(up, rng.next())
  const client: Client = { ...connection, caller: callerOf(keyring, host), waits: new Set() }
  const makeGround = yield* ClusterGround.make.pipe(
    Effect.provideService(Locks, node.doorway.locks),
    Effect.provideService(RaftNode, node.node),
    Effect.provideService(Limits, limits),
    Effect.provideService(SecureRandom.SecureRandom, SecureRandom.make(bytesFrom(rng)))
  )
  const { program } = planOf({ client, scripts: new Scripts(), nowMillis: () => 0 }, command)
  const answer = Effect.map(
    transact(makeGround(client), program),
    (said): Answer => ({ from: node, said: said ?? "nil" })
  )
  const hurry = Effect.delay(Effect.sync(() => client.waits.forEach((end) => end())), Math.ceil(rng.next() * 50))
  const asked = Effect.raceFirst(Effect.orElseSucceed(answer, () => silence), Effect.andThen(hurry, Effect.never))
  return Option.getOrElse(yield* Effect.timeoutOption(asked, clients.patienceMillis), () => silence)
})

const connection = {
  id: 1,
  host: "127.0.0.1",
  port: 6379,
  protocol: 2,
  database: 0,
  name: "",
  library: "",
  version: "",
  underWay: 1
} as const
