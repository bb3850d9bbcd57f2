/**
 * The server side of one client's RPC stream. Operations start as they arrive, and their outcomes are buffered until
 * the next flush.
 *
 * Operations in flight continue after the stream ends. A waiter keeps its position in the lock's queue, so a retry in
 * the same session resumes the wait.
 */
import { Effect, Redacted } from "effect"
import type { LockView } from "../../api/LockEndpoints.ts"
import { InvalidRequest, Overloaded, SessionExpired } from "../../api/Problems.ts"
import { isNotAllowed } from "../../api/ProblemsAfterFirstRelease.ts"
import type { Operation, Outcome, Problem } from "../../api/rpc/StreamProtocol.ts"
import type { StreamVersion } from "../../api/rpc/Wire.ts"
import type { Mutable } from "../../data/EmbeddedSchemaCodec.ts"
import { ShortLivedMap } from "../../data/ShortLivedMap.ts"
import type { SessionHash } from "../../lock/Identifiers.ts"
import type { Granted, LockReply } from "../../lock/LockReply.ts"
import { type Caller, CurrentCaller } from "../../server/access/Caller.ts"
import type { Cancel } from "../../server/locks/Cancellation.ts"
import type { Locks } from "../../server/locks/Locks.ts"
import { isProblem } from "../../server/locks/Propose.ts"
import type { SessionHashes } from "../../server/locks/SessionIds.ts"
import type { SessionOperation } from "../../server/locks/SessionOperations.ts"
import type { CheckedGroup, CheckedOperation } from "./BatchSchema.ts"

/**
 * The maximum number of waiting acquires per stream. Other operations have twice this limit, so that a client at the
 * limit can still release locks and cancel waits.
 */
const waitingMax = 131_072
const inFlightMax = 2 * waitingMax

/** The size of the cache that avoids hashing a session ID again for each batch. */
const hashesMax = 1_024

export interface ClientStreamOptions {
  readonly version: StreamVersion
  readonly caller: Caller
  readonly locks: Locks["Service"]
  /** The maximum wait of one acquire. Longer waits are shortened, and the client retries to keep waiting. */
  readonly waitMillisMax: number
  /** Forks an effect in the node's scope, so that the effect outlives the stream. */
  readonly fork: (effect: Effect.Effect<void>) => void
  /** Called when an outcome is added to an empty buffer. */
  readonly onOutcomes: () => void
}

export class ClientStream {
  readonly #outcomes: Array<Outcome> = []
  readonly #options: ClientStreamOptions
  /** For each operation in flight, the handle that cancels it. */
  readonly #inFlight = new ShortLivedMap<number, Cancel>()
  /** Most streams have one session, which a `ShortLivedMap` finds without hashing the ID. */
  readonly #hashes = new ShortLivedMap<string, SessionHashes>()

  constructor(options: ClientStreamOptions) {
    this.#options = options
  }

  start(groups: ReadonlyArray<CheckedGroup>): void {
    for (const group of groups) for (const operation of group.operations) this.#start(group, operation)
  }

  send(outcome: Outcome): void {
    const compatible = this.#options.version === 1 ? inVersion1(outcome) : outcome
    if (compatible !== null && this.#outcomes.push(compatible) === 1) this.#options.onOutcomes()
  }

  /** Removes and returns the buffered outcomes. */
  takeOutcomes(): ReadonlyArray<Outcome> {
    return this.#outcomes.splice(0)
  }

  /** Tells the client to renew immediately, if this stream has used the given session. */
  requestRenewal(session: SessionHash): void {
    for (const known of this.#hashes.values()) if (known.session === session) return this.send({ _tag: "RenewNow" })
  }

  /** Stops waiting for all pending outcomes. Waiters stay queued. */
  close(): void {
    for (const cancel of this.#inFlight.values()) cancel("detached")
    this.#inFlight.clear()
  }

  #start(group: CheckedGroup, checked: CheckedOperation): void {
    const { id } = checked
    if (checked._tag === "Rejected") return this.send(failed(id, checked.problem))
    const operation = clampWait(checked, this.#options.waitMillisMax)
    const waits = operation._tag === "Acquire" && operation.waitMs > 0
    if (this.#inFlight.size >= (waits ? waitingMax : inFlightMax)) return this.send(failed(id, tooManyOperations()))
    switch (operation._tag) {
      case "Ping":
        return this.send({ _tag: "Pong", id })
      case "OpenSession":
      case "Look":
      case "Check":
      case "Free":
        return this.#startSessionless(operation)
      default:
        return group.session === undefined ? this.send(failed(id, noSession)) : this.#startInSession(group, operation)
    }
  }

  // These operations are rare, so each can have a fiber.
  #startSessionless(operation: SessionlessOperation): void {
    const { caller, fork, locks } = this.#options
    // The fiber finishes quickly, so it is not interrupted when the client disconnects.
    this.#inFlight.set(operation.id, () => {})
    fork(
      execute(locks, operation).pipe(
        Effect.provideService(CurrentCaller, caller),
        Effect.catch((problem) => Effect.succeed(failed(operation.id, problem))),
        Effect.map((outcome) => {
          this.#inFlight.delete(operation.id)
          this.send(outcome)
        })
      )
    )
  }

  #startInSession({ seqDone, session }: CheckedGroup, operation: Extract<Operation, SessionOperation>): void {
    let isSettled = false
    const { fallback, adoptingAccount, session: hash } = this.#hashesOf(session!)
    const inSession = { session: hash, fallback, adoptingAccount, seqDone, caller: this.#options.caller }
    const cancel = this.#options.locks.perform(operation, inSession, (reply) => {
      isSettled = true
      this.#inFlight.delete(operation.id)
      this.send(outcomeOf(operation, reply))
    })
    if (!isSettled) this.#inFlight.set(operation.id, cancel)
  }

  #hashesOf(id: string): SessionHashes {
    const known = this.#hashes.get(id)
    if (known !== undefined) return known
    const hashes = this.#options.locks.sessionOf(Redacted.make(id), this.#options.caller)
    if (hashes.fallback !== undefined) return hashes
    if (this.#hashes.size >= hashesMax) this.#hashes.clear()
    this.#hashes.set(id, hashes)
    return hashes
  }
}

const clampWait = (operation: Operation, waitMillisMax: number): Operation =>
  operation._tag === "Acquire" && operation.waitMs > waitMillisMax
    ? { ...operation, waitMs: waitMillisMax }
    : operation

type SessionlessOperation = Extract<Operation, { readonly _tag: "OpenSession" | "Look" | "Check" | "Free" }>

const execute = (locks: Locks["Service"], operation: SessionlessOperation): Effect.Effect<Outcome, Problem> => {
  const { id } = operation
  switch (operation._tag) {
    case "OpenSession": {
      const { label, notices = false, ttlMs } = operation
      const opened = locks.openSession(notices ? { label, ttlMs, notices } : { label, ttlMs })
      return Effect.map(opened, ({ session }) => ({ _tag: "SessionOpened", id, session }))
    }
    case "Look":
      return Effect.flatMap(
        locks.get(operation.lock, "linearizable"),
        (lock) => exceedsFrame(lock) ? Effect.fail(responseTooLarge()) : Effect.succeed({ _tag: "Seen", id, lock })
      )
    case "Check":
      return Effect.map(locks.check(operation.lock, operation.token), (valid) => ({ _tag: "Checked", id, valid }))
    case "Free": {
      const { lock, _tag, id: _, ...options } = operation
      const freed = locks.free(lock, options)
      return Effect.map(freed, ({ alsoEnds, endsInMs }) => ({ _tag: "Freed", id, endsInMs, alsoEnds }))
    }
  }
}

// A client accepts frames of up to 16 MiB, and a UTF-16 code unit needs at most three bytes of UTF-8.
const exceedsFrame = ({ holders }: LockView): boolean => {
  let length = 0
  for (const { label, owner, value = "" } of holders) length += 64 + label.length + owner.length + value.length
  return length > 4 * 1024 * 1024
}

const responseTooLarge = () =>
  new Overloaded({ detail: "The lock has too many holders with long values to fit into one response." })

const tooManyOperations = () =>
  new Overloaded({ detail: "This connection has too many operations in flight. Nothing was done." })

const noSession = new InvalidRequest({ field: "session", detail: "`session` is missing, and must be a session id." })

const failed = (id: number, problem: Problem): Outcome => ({ _tag: "Failed", id, problem })

/** Converts the state machine's reply to a session operation into its outcome. */
export const outcomeOf = (operation: Operation, reply: LockReply | Problem): Outcome => {
  const { id } = operation
  if (isProblem(reply)) return failed(id, reply)
  switch (reply._tag) {
    case "Granted":
      return grantedOf(id, reply)
    case "SessionRenewed":
      return renewedOf(operation, reply)
    case "Released":
    case "SessionEnded":
      return { _tag: reply._tag, id }
    default:
      throw new Error(`broken invariant: ${reply._tag} is not a reply to a session operation`)
  }
}

type Renewed<A> = Extract<A, { readonly _tag: "SessionRenewed" }>

/** Builds the outcome of a renewal. The effective TTL is included only if the request specified a TTL. */
const renewedOf = (operation: Operation, { notices, ttlMs }: Renewed<LockReply>): Outcome => {
  const renewed: Mutable<Renewed<Outcome>> = { _tag: "SessionRenewed", id: operation.id }
  if (notices !== undefined) renewed.notices = notices
  if (operation._tag === "RenewSession" && operation.ttlMs !== undefined) renewed.ttlMs = ttlMs
  return renewed
}

const grantedOf = (id: number, { expiresInMs, holdEndsInMs, token }: Granted): Outcome =>
  holdEndsInMs === undefined
    ? { _tag: "Granted", id, token, expiresInMs }
    : { _tag: "Granted", id, token, expiresInMs, holdEndsInMs }

/**
 * Translates an outcome for a version 1 client, or returns null to omit it. Such a client assumes that a renewal
 * extends all its locks, so a renewal with a revocation notice is reported as an expired session.
 */
const inVersion1 = (outcome: Outcome): Outcome | null => {
  if (outcome._tag === "RenewNow") return null
  // Version 1 has no authentication or permission errors.
  if (outcome._tag === "Failed" && isNotAllowed(outcome.problem)) {
    return failed(outcome.id, new InvalidRequest({ field: "key", detail: outcome.problem.detail }))
  }
  return outcome._tag === "SessionRenewed" && outcome.notices !== undefined
    ? failed(outcome.id, new SessionExpired({}))
    : outcome
}
