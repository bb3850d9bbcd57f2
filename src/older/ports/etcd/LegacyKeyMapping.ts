/**
 * Maps the etcd keys of release 5a4fc2e to claims (lock holders and waiters). That release stores no keys and has no
 * ordered revisions. The create revision is the fencing token for a holder, and the lease ID for a waiter. The mod
 * revision is a hash of the token and the value.
 *
 * A node uses this mapping while any member runs that release, because a client may send its next request to that
 * member. After the upgrade, the mapping still applies to claims that were created before it.
 */
import { Effect } from "effect"
import { hash } from "node:crypto"
import type { Holder } from "../../../api/Problems.ts"
import type { SessionHash } from "../../../lock/Identifiers.ts"
import type { OwnClaim } from "../../../lock/LockView.ts"
import type { EventLog } from "../../../node/EventLog.ts"
import { asClient, type Backend, type Client, leaseSession } from "../../../ports/etcd/Backend.ts"
import { fromProblem, leaseNotFound } from "../../../ports/etcd/Errors.ts"
import type { GrpcError } from "../../../ports/etcd/grpc/GrpcError.ts"
import { splitKey } from "../../../ports/etcd/KeyRanges.ts"
import { ownerOf, parseLease } from "../../../ports/etcd/LeaseIds.ts"
import type * as Messages from "../../../ports/etcd/Messages.ts"
import { decodeValue } from "../../../server/locks/BinaryValueEncoding.ts"

export type Key =
  /**
   * Two keys identify a lease's place in a lock. `NAME/LEASE` exists while the lease holds or waits for the lock.
   * `NAME/before-LEASE` exists only while the lease waits.
   */
  | { readonly _tag: "Claim" | "Before"; readonly lock: string; readonly lease: bigint }
  /** The key `NAME/holder-TOKEN`, which represents the grant with that fencing token. */
  | { readonly _tag: "Grant"; readonly lock: string; readonly token: number }
  | { readonly _tag: "Lock"; readonly lock: string }

export const parseKey = (bytes: Buffer): Key => {
  const text = bytes.toString()
  const [lock = "", segment = ""] = splitKey(text) ?? []
  const lease = parseLease(segment.replace(/^before-/, ""))
  if (lease !== null) return { _tag: segment.startsWith("before-") ? "Before" : "Claim", lock, lease }
  const token = /^holder-([1-9]\d{0,15})$/.exec(segment)?.[1]
  return token === undefined ? { _tag: "Lock", lock: text } : { _tag: "Grant", lock, token: Number(token) }
}

export const holderKey = (lock: string, token: number): Buffer => Buffer.from(`${lock}/holder-${token}`)

export const beforeKey = (lock: string, lease: bigint): Buffer => Buffer.from(`${lock}/before-${lease.toString(16)}`)

/** Whether the holder acquired its lock by creating a plain etcd key rather than a key in a lock queue. */
export const isPlainOwner = (owner: string): boolean => /^etcd [0-9a-f]{12}$/.test(owner)

/** The smallest mod revision. Mod revisions are greater than all fencing tokens and less than all lease IDs. */
export const modRevisionMin = 1n << 60n

export type KeyValue = { readonly [Field in keyof Messages.KeyValue]-?: NonNullable<Messages.KeyValue[Field]> }

export const keyValue = (key: Buffer, createRevision: bigint, value: Buffer, lease: bigint): KeyValue => {
  const digest = hash("sha256", Buffer.concat([Buffer.from(`${createRevision} `), value]), "hex")
  const modRevision = modRevisionMin + BigInt(`0x${digest.slice(0, 15)}`)
  return { key, createRevision, modRevision, version: 1, value, lease }
}

export const ofHolder = (key: Buffer, { token, value = "" }: Pick<Holder, "token" | "value">): KeyValue =>
  keyValue(key, BigInt(token), decodeValue(value), 0n)

export interface Claim {
  readonly lock: string
  readonly session: SessionHash
  readonly owner: string
}

export const claimOf = (backend: Backend, client: Client, lock: string, lease: bigint): Claim => {
  const session = leaseSession(backend, client, lease)
  return { lock, session, owner: ownerOf(session) }
}

export const readClaim = (
  { locks }: Backend,
  client: Client,
  { lock, owner, session }: Claim,
  consistency: "linearizable" | "stale" = "linearizable"
): Effect.Effect<OwnClaim | null, GrpcError> =>
  Effect.mapError(asClient(client, locks.claim(lock, session, owner, consistency)), fromProblem)

export const readHolders = ({ locks }: Backend, client: Client, lock: string) =>
  Effect.mapError(asClient(client, locks.holders(lock, "linearizable")), fromProblem)

export const readKey = (backend: Backend, client: Client, bytes: Buffer): Effect.Effect<KeyValue | null, GrpcError> => {
  const key = parseKey(bytes)
  if (key._tag === "Lock" || key._tag === "Grant") {
    return Effect.map(readHolders(backend, client, key.lock), (holders) => {
      const holder = holders.find(({ token }) => key._tag === "Lock" || token === key.token)
      return holder === undefined ? null : ofHolder(bytes, holder)
    })
  }
  return Effect.map(readClaim(backend, client, claimOf(backend, client, key.lock, key.lease)), (own) => {
    if (own === null || (key._tag === "Before" && own.token !== null)) return null
    return keyValue(bytes, own.token === null ? key.lease : BigInt(own.token), decodeValue(own.value ?? ""), key.lease)
  })
}

/** Waits until the lock is granted and returns the fencing token. Fails if the waiter has left the queue. */
export const awaitGrant = (backend: Backend, client: Client, claim: Claim): Effect.Effect<number, GrpcError> =>
  pollOnEvents(
    backend,
    claim,
    Effect.flatMap(
      readClaim(backend, client, claim),
      (own) => own === null ? Effect.fail(leaseNotFound()) : Effect.succeed(own.token)
    )
  )

/** Selects the lock events to watch: those of one owner or, if `owner` is absent, all events of the lock. */
interface Subject {
  readonly lock: string
  readonly owner?: string
}

/** Runs `poll` immediately and again after each matching lock event on this node, until the result is not null. */
export const pollOnEvents = <A, E>({ node }: Backend, subject: Subject, poll: Effect.Effect<A | null, E>) =>
  Effect.gen(function*() {
    let after = node.events.end
    const nextEvent = Effect.callback<void>((resume) => {
      let stop = (): void => {}
      const check = (): void => {
        const { events, missing, upTo } = node.events.read(after, Infinity)
        after = upTo
        if (missing !== null || events.some((event) => concerns(subject, event))) resume(Effect.void)
        else stop = node.events.listen(check)
      }
      check()
      return Effect.sync(() => stop())
    })
    for (;; yield* nextEvent) {
      const found = yield* poll
      if (found !== null) return found
    }
  })

const concerns = ({ lock, owner }: Subject, { payload }: ReturnType<EventLog["read"]>["events"][number]): boolean =>
  payload.kind !== "leader" && payload.lock === lock && (owner === undefined || payload.owner === owner)
