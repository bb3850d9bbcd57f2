/**
 * Command builders. The defaults are lock `l`, owner `""`, exclusive mode and no wait.
 */
import { type AcquireInput, type AcquireParams, plain } from "../../../src/lock/AcquireParams.ts"
import { FencingToken, LockName, RequestId, SessionHash } from "../../../src/lock/Identifiers.ts"
import {
  type Abandon,
  type Acquire,
  type Forget,
  type Free,
  type LockCommand,
  type Release,
  unflattenAcquire
} from "../../../src/lock/LockCommand.ts"

export const name = (lock: string) => LockName.make(lock)
export const token = (value: number) => FencingToken.make(value)

const who = (request: string, session: string) => ({
  request: RequestId.make(request),
  session: SessionHash.make(session)
})

export const open = (session: string, ttlMs: number, request = `open ${session}`): LockCommand => ({
  _tag: "OpenSession",
  ...who(request, session),
  ttlMs,
  label: session
})

export const renew = (
  session: string,
  request = `renew ${session}`,
  ttlMs?: number,
  numbers: Pick<Release, "seq" | "seqDone"> = {}
): LockCommand => ({
  _tag: "RenewSession",
  ...who(request, session),
  ...(ttlMs === undefined ? undefined : { ttlMs, ...numbers })
})

/** A renewal that starts a minimum hold. */
export const leave = (
  session: string,
  ttlMs?: number,
  numbers: Pick<Release, "seq" | "seqDone"> = {}
): LockCommand => ({
  _tag: "RenewSession",
  ...who(`leave ${session}`, session),
  ...(ttlMs === undefined ? undefined : { ttlMs }),
  leaves: true,
  ...numbers
})

export const end = (session: string, request = `end ${session}`): LockCommand => ({
  _tag: "EndSession",
  ...who(request, session)
})

type AcquireOptions = Partial<Omit<Acquire, "_tag" | "request" | "session" | "lock">> & AcquireInput & {
  readonly lock?: string
}

export const acquire = (request: string, session: string, { lock = "l", params, ...options }: AcquireOptions = {}) =>
  unflattenAcquire({
    _tag: "Acquire",
    ...who(request, session),
    owner: "",
    waitMs: 0,
    ...plain,
    ...params,
    ...options as Partial<Acquire & AcquireParams>,
    lock: name(lock)
  })

/** An acquire whose wait outlasts any test. */
export const queue = (request: string, session: string, options: AcquireOptions = {}): Acquire =>
  acquire(request, session, { waitMs: 1_000_000, ...options })

/** An acquire that creates an implicit session. */
export const acquireImplicit = (request: string, session: string, options: AcquireOptions = {}): Acquire =>
  acquire(request, session, { implicitSession: { ttlMs: 1_000, label: session }, ...options })

type ReleaseOptions = Partial<Pick<Release, "complete" | "owner" | "seq" | "seqDone">> & { readonly lock?: string }

export const release = (request: string, session: string, tokenOf: number, options: ReleaseOptions = {}): Release => ({
  _tag: "Release",
  ...who(request, session),
  ...options,
  token: token(tokenOf),
  lock: name(options.lock ?? "l")
})

export const setValue = (
  request: string,
  session: string,
  tokenOf: number,
  value: string,
  lock = "l"
): LockCommand => ({
  _tag: "SetValue",
  ...who(request, session),
  lock: name(lock),
  token: token(tokenOf),
  value
})

type FreeOptions = Partial<Omit<Free, "_tag" | "lock" | "request" | "token">> & { readonly token?: number }

export const free = (request: string, lock = "l", { token: of, ...options }: FreeOptions = {}): Free => ({
  _tag: "Free",
  request: RequestId.make(request),
  lock: name(lock),
  withinMs: 30_000,
  by: "ops",
  ...options,
  ...(of === undefined ? undefined : { token: token(of) })
})

export const complete = (request: string, session: string, tokenOf: number, options: ReleaseOptions = {}): Release =>
  release(request, session, tokenOf, { ...options, complete: true })

export const forget = (
  request: string,
  lock = "l",
  options: Pick<Forget, "after" | "byPrefix" | "runKey"> = {}
): Forget => ({ _tag: "Forget", request: RequestId.make(request), lock: name(lock), ...options })

export const abandon = (request: string, attempt: Acquire): Abandon => ({
  _tag: "Abandon",
  ...who(request, attempt.session),
  lock: attempt.lock,
  owner: attempt.owner,
  attempt: attempt.request
})

export const tick: LockCommand = { _tag: "Tick" }
