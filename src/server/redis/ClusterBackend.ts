/**
 * The locks of the cluster for a client of the Redis port. Each grant has a session of its own, whose hash only the
 * cluster knows. So this keeps nothing: every node can extend and release what another one has granted.
 */
import { Effect } from "effect"
import { SecureRandom } from "effect/crypto"
import { Base64Url } from "effect/encoding"
import { Limits } from "../../api/Limits.ts"
import {
  type LockHeld,
  type ModeConflict,
  type NotHolder,
  SessionExpired,
  type WaitTimeout
} from "../../api/Problems.ts"
import { SessionHash } from "../../lock/Identifiers.ts"
import { CurrentCaller } from "../access/Caller.ts"
import { answered } from "../cluster/Changing.ts"
import type { Forget, SessionOperation } from "../cluster/Performing.ts"
import { textFor } from "../cluster/ValueBytes.ts"
import { Locks } from "../Locks.ts"
import * as OperationCheck from "../rpc/OperationCheck.ts"
import { type Client, labelOf } from "./Client.ts"
import { hashPrefix, makeLook } from "./Looking.ts"
import { RedisError } from "./Reply.ts"
import type { Attempt, Ground } from "./Transaction.ts"
import { makeVotes } from "./RedlockDetector.ts"

const hashBytes = 16

/** Clients try again and again. In this time many of them get the lock by its queue. */
const waitMillis = 50

export const make = Effect.gen(function*() {
  const locks = yield* Locks
  const limits = yield* Limits
  const check = OperationCheck.makeForChosen(limits)
  const random = yield* SecureRandom.SecureRandom
  const { look, lookHere } = yield* makeLook
  const votes = yield* makeVotes
  const newSession = Effect.map(random.randomBytes(hashBytes), (bytes) => hashPrefix + Base64Url.encode(bytes))
  const lifetime = (ttlMs: number | null): number => Math.max(limits.ttlMillisMin, ttlMs ?? Infinity)
  /** The limits and their words are those of all clients. */
  const within = <A>(name: string, { ttlMs = null, value = "" }: Asked, effect: Effect.Effect<A, RedisError>) => {
    if (ttlMs !== null && ttlMs > limits.ttlMillisMax) return Effect.fail(tooLong(limits.ttlMillisMax))
    const wrong = check({ lock: name, value, ttlMs: ttlMs === null ? undefined : lifetime(ttlMs) })
    return wrong === null ? effect : Effect.fail(new RedisError(`ERR ${wrong.detail}`))
  }

  return (client: Client): Ground => ({
    read: (name, wasTaken) => within(name, {}, asClient(client, look(client, name, wasTaken))),
    readHere: (name) => within(name, {}, asClient(client, lookHere(client, name))),
    take: ({ name, ttlMs, value }, mayWait) => {
      const mint = { ttlMs: lifetime(ttlMs), label: labelOf(client, limits.labelBytesMax) }
      const text = textFor(Buffer.from(value, "latin1"))
      const wish = { _tag: "Acquire", lock: name, owner: "", value: text, waitMs: 0, mint } as const
      const { answer, undo } = take(locks, client, wish, newSession, mayWait)
      const told = Effect.tap(answer, (token) =>
        token === null
          ? asClient(client, votes.refused(name, wish.value))
          : Effect.sync(() => votes.granted(wish.value)))
      return { answer: within(name, { ttlMs, value: wish.value }, told), undo }
    },
    extend: ({ held, name, ttlMs }) => {
      const asked = lifetime(ttlMs)
      const renewal: SessionOperation = { _tag: "RenewSession", ttlMs: asked }
      const renewed = perform<"SessionRenewed", SessionExpired>(locks, renewal, held.session!)
      const isDone = renewed.pipe(
        // The TTL that counts is shorter if the lock is taken back.
        Effect.flatMap(({ expires, ttlMs }) =>
          expires === "never" || ttlMs >= asked ? Effect.succeed(true) : Effect.fail(endsSooner)
        ),
        // A lock that is taken back still has its holder, who is told so.
        Effect.catchIf((error) => error._tag === "SessionExpired" && error.detail === gone, () => Effect.succeed(false))
      )
      return within(name, { ttlMs }, asClient(client, isDone))
    },
    release: ({ held, name }) => {
      const release: SessionOperation = { _tag: "Release", lock: name, token: held.token }
      const released = perform<"Released", NotHolder>(locks, release, held.session!)
      // Nobody can use its session any more, and the TTL may be long. One without an end goes with its lock.
      const ended = Effect.sync(() => held.expiresInMs === null ? undefined : endSession(locks, client, held.session!))
      const isDone = released.pipe(
        Effect.tap(ended),
        // Of several that release it at once, only one has done so. A leader of an earlier release does not say which.
        Effect.map(({ ended }) => ended !== false),
        Effect.catchTag("NotHolder", () => Effect.succeed(false))
      )
      return asClient(client, isDone)
    }
  })
})

const tooLong = (millisMax: number) =>
  new RedisError(
    `ERR A lock with a time lasts ${millisMax / 1000} s at most: the setting ttlMillisMax. Without a time it lasts ` +
      "until it is released."
  )

const gone = new SessionExpired({}).detail

const endsSooner = new SessionExpired({ detail: "The lock is taken back, so it lasts no longer than before." })

interface Asked {
  readonly ttlMs?: number | null
  readonly value?: string
}

type Acquiring = Extract<SessionOperation, { readonly _tag: "Acquire" }>

/**
 * If this node falls, nobody hears of a lock that comes to a client while it waits. So such a lock has an end, until
 * the client can be told.
 */
const unheardMillisMax = 30_000

/**
 * Asks at once, and is then told by the log if somebody else has the lock. If the client has nothing else to hear, it
 * may as well wait a moment in the queue, until its next command comes.
 */
const take = (
  locks: Locks["Service"],
  client: Client,
  wish: Acquiring,
  newSession: Effect.Effect<string>,
  mayWait: boolean
): Attempt => {
  let forget: Forget = () => {}
  const attempt = (waitMs: number) =>
    Effect.flatMap(newSession, (session) => {
      const asked = waitMs > 0 ? withEnd(wish) : wish
      const granted = perform<"Granted", Refused>(locks, { ...asked, waitMs }, session, (begun) => forget = begun)
      return asked === wish
        ? granted
        : Effect.tap(granted, () => perform<"SessionRenewed", SessionExpired>(locks, endless, session))
    }).pipe(
      Effect.map(({ token }): number | null => token),
      Effect.catchTag(["LockHeld", "ModeConflict", "SessionExpired", "WaitTimeout"], () => Effect.succeed(null))
    )
  const wait = Effect.suspend(() =>
    Effect.raceFirst(
      attempt(waitMillis),
      Effect.tap(nextCommand(client), () => Effect.sync(() => forget("withdraw")))
    )
  )
  const answer = Effect.flatMap(
    attempt(0),
    (token) => token === null && mayWait && client.underWay <= 1 ? wait : Effect.succeed(token)
  )
  return { answer: asClient(client, answer), undo: () => forget("withdraw") }
}

const endless: SessionOperation = { _tag: "RenewSession", ttlMs: Infinity }

const withEnd = (wish: Acquiring): Acquiring =>
  wish.mint?.ttlMs === Infinity ? { ...wish, mint: { ...wish.mint, ttlMs: unheardMillisMax } } : wish

const nextCommand = ({ waits }: Client): Effect.Effect<null> =>
  Effect.callback((resume) => {
    const end = () => resume(Effect.succeed(null))
    waits.add(end)
    return Effect.sync(() => void waits.delete(end))
  })

type Refused = LockHeld | ModeConflict | SessionExpired | WaitTimeout

const perform = <Tag extends "Granted" | "Released" | "SessionRenewed", Refusal extends Refused | NotHolder>(
  locks: Locks["Service"],
  operation: SessionOperation,
  session: string,
  onBegin: (forget: Forget) => void = () => {}
) =>
  answered<Tag, Refusal>((settle, parent, caller) => {
    const forget = locks.perform(operation, { ...inSession(session), parent, caller }, settle)
    onBegin(forget)
    return () => forget()
  })

const inSession = (session: string) => ({ session: SessionHash.make(session), seqDone: undefined })

/** Nobody waits for it. */
const endSession = (locks: Locks["Service"], { caller }: Client, session: string): void =>
  void locks.perform({ _tag: "EndSession" }, { ...inSession(session), caller }, () => {})

interface Refusal {
  readonly _tag: string
  readonly detail: string
}

const asClient = <A, E extends Refusal>(client: Client, effect: Effect.Effect<A, E>): Effect.Effect<A, RedisError> =>
  Effect.suspend(() => Effect.provideService(effect, CurrentCaller, client.caller)).pipe(
    Effect.mapError(({ _tag, detail }) => new RedisError(`${kinds[_tag] ?? "ERR"} ${detail}`))
  )

const kinds: Readonly<Record<string, string>> = {
  Unauthenticated: "NOAUTH",
  Forbidden: "NOPERM",
  // Clients of a cluster try again with this one.
  NoLeader: "CLUSTERDOWN"
}
