/**
 * Lets a new waiter of a busy lock share a log entry with the next release, so that a handover takes one entry.
 *
 * A client that releases a lock often requests it again just before the next holder releases it. In an entry of its
 * own, that acquire would delay the release by one sync, although it only joins the end of the queue.
 *
 * Deferred acquires keep their order, and precede the next command of any other kind, so no grant is delayed. There is
 * no timer: once the handovers stop, the next turn submits the acquires, and a heartbeat causes such a turn.
 */
import type { LockName, Owner, SessionHash } from "../lock/Identifiers.ts"
import { isLeading, type RaftState } from "../raft/RaftState.ts"
import type { AdmissionControl } from "./admission/AdmissionControl.ts"
import type { Command } from "./Command.ts"
import type { Environment } from "./Environment.ts"
import type { LockStore } from "./LockStore.ts"
import type { Pending, Requests } from "./requests/PendingRequests.ts"

interface Dependencies {
  readonly admissionControl: Pick<AdmissionControl, "isFull">
  readonly env: Pick<Environment, "now">
  readonly lockStore: Pick<LockStore["Service"], "table">
  readonly requests: Pick<Requests, "isUnsent">
}

/** A lock is busy after this many consecutive releases, each at most `releaseGapMillisMax` after the previous one. */
export const releasesMin = 8
export const releaseGapMillisMax = 25

/** With a shorter queue, the releases that are in flight could make the new waiter the next holder. */
const waitersAheadMin = 2

/** A wait starts with its log entry, so deferring a short one would extend it noticeably. */
const waitMillisMin = 1_000

const deferredMax = 128

export class WaiterBatcher {
  readonly #deps: Dependencies
  #deferred: ReadonlyArray<Pending> = []
  /** The lock of the latest release. Releases of several locks alternate only under load, which fills the entries. */
  #lock = ""
  #releases = 0
  #releasedAtMillis = -Infinity

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /** Takes the new requests of a turn, and returns the requests to route in this turn. */
  next(state: RaftState, requests: ReadonlyArray<Pending>): ReadonlyArray<Pending> {
    if (isLeading(state)) this.#countReleases(requests)
    if (this.#deferred.length === 0 && (this.#releases < releasesMin || requests.length === 0)) return requests
    const pending = this.#deferred.filter((one) => this.#deps.requests.isUnsent(one))
    // The periodic retries include the deferred requests, which are still unsent.
    const all = [...new Set([...pending, ...requests])]
    const mayDefer = isLeading(state) && all.length <= deferredMax && this.#isBusy() &&
      !this.#deps.admissionControl.isFull() &&
      all.every(({ operation }) => "query" in operation || this.#onlyJoinsQueue(operation.command))
    this.#deferred = mayDefer ? all.filter(({ operation }) => "command" in operation) : []
    return mayDefer ? all.filter(({ operation }) => "query" in operation) : all
  }

  #countReleases(requests: ReadonlyArray<Pending>): void {
    let lock: string | undefined
    for (const { operation } of requests) if ("command" in operation) lock = releasedBy(operation.command) ?? lock
    if (lock === undefined) return
    const nowMillis = this.#deps.env.now()
    const gap = nowMillis - this.#releasedAtMillis
    // While the clock stands still, as in a test, no heartbeat would end a deferral.
    const isConsecutive = lock === this.#lock && gap > 0 && gap <= releaseGapMillisMax
    this.#releases = isConsecutive ? this.#releases + 1 : 1
    this.#lock = lock
    this.#releasedAtMillis = nowMillis
  }

  #isBusy(): boolean {
    return this.#releases >= releasesMin && this.#deps.env.now() - this.#releasedAtMillis <= releaseGapMillisMax
  }

  #onlyJoinsQueue(command: Command): boolean {
    const waiter = waiterOf(command)
    return waiter?.lock === this.#lock &&
      this.#deps.lockStore.table().waitersAhead(waiter.lock, waiter.session, waiter.owner) >= waitersAheadMin
  }
}

/** The lock that a command releases. An etcd mutex deletes the key `LOCK/LEASE`. */
const releasedBy = (command: Command): string | undefined => {
  if (command._tag === "Release") return command.lock
  const operation = command._tag === "KeyTxn" ? command.txn.success[0] : undefined
  return operation?._tag === "Delete"
    ? operation.range.start.slice(0, operation.range.start.lastIndexOf("/"))
    : undefined
}

interface Waiter {
  readonly lock: LockName
  readonly session: SessionHash
  readonly owner: Owner
}

/** The waiter that a command adds to a held lock. Excludes acquires that affect the holder or may form a deadlock. */
const waiterOf = (command: Command): Waiter | undefined => {
  if (command._tag === "Acquire") {
    const { holding, resize, takeBackMs } = command.params
    return command.waitMs >= waitMillisMin && (holding ?? resize ?? takeBackMs) === undefined ? command : undefined
  }
  const operation = command._tag === "KeyTxn" ? command.txn.success[0] : undefined
  return operation?._tag === "Put" && operation.lease?.lock !== operation.range.start ? operation.lease : undefined
}
