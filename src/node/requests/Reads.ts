/**
 * Linearizable reads on the leader, using the ReadIndex protocol (dissertation §6.4). A read first waits until a quorum
 * has confirmed that this node is still leader. It then waits until the state machine has applied the commit index that
 * was recorded for the read.
 */
import type { Action } from "../../raft/Action.ts"
import type { LogIndex } from "../../raft/Entry.ts"
import * as RaftCore from "../../raft/RaftCore.ts"
import type { RaftState } from "../../raft/RaftState.ts"
import type { Step } from "../../raft/StepResult.ts"
import type { Applier } from "../Applier.ts"
import type { Environment } from "../Environment.ts"
import type { LockStore } from "../LockStore.ts"
import type { Requests } from "./PendingRequests.ts"

interface Dependencies {
  readonly applier: Pick<Applier, "index" | "time">
  readonly env: Pick<Environment, "metrics">
  readonly lockStore: Pick<LockStore["Service"], "access" | "answer" | "table">
  readonly requests: Pick<Requests, "get" | "settle">
}

/** Requests that wait for the state machine to reach `index`. */
interface ConfirmedRead {
  readonly index: LogIndex
  readonly requests: ReadonlyArray<string>
  /** True if the entry at `index` is a tick that expires everything that was due when the read arrived. */
  readonly isAfterTick: boolean
}

export class Reads {
  readonly #deps: Dependencies
  /** The requests of each ReadIndex round that a quorum has not confirmed yet, by round number. */
  readonly #unconfirmed = new Map<number, ReadonlyArray<string>>()
  #confirmed: Array<ConfirmedRead> = []
  #rounds = 0

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  get hasConfirmed(): boolean {
    return this.#confirmed.length > 0
  }

  /** Starts one ReadIndex round for all the given requests. */
  begin(state: RaftState, requests: ReadonlyArray<string>): Step {
    this.#rounds += 1
    this.#unconfirmed.set(this.#rounds, requests)
    return RaftCore.step(state, { _tag: "ReadRequested", read: this.#rounds })
  }

  /** Handles the `ConfirmRead` actions among `actions`. */
  confirm(actions: ReadonlyArray<Action>): void {
    for (const action of actions) {
      if (action._tag !== "ConfirmRead") continue
      const requests = this.#unconfirmed.get(action.read)
      this.#unconfirmed.delete(action.read)
      if (requests) this.#confirmed.push({ index: action.index, requests, isAfterTick: false })
    }
  }

  /**
   * Answers the reads whose index has been applied, as of the replicated time `now`. Returns the blocked reads.
   *
   * A read is blocked if an expiry deadline has passed, because only a log entry may expire a lease. The read then
   * waits until a tick (an empty entry) has been applied, and is answered as of the last applied entry. To prevent
   * starvation, a read is blocked at most once.
   */
  answer(now: number): ReadonlyArray<string> {
    const { applier, lockStore } = this.#deps
    const ready = this.#confirmed.filter(({ index }) => index <= applier.index)
    if (ready.length === 0) return []
    this.#confirmed = this.#confirmed.filter(({ index }) => index > applier.index)
    // No expiry affects the access table, and renewals may be waiting for these reads.
    for (const { requests } of ready) for (const request of requests) this.#answerAccessQuery(request)
    const isDeadlineDue = (lockStore.table().nextDeadline() ?? Infinity) <= now
    for (const { isAfterTick, requests } of ready) {
      if (isDeadlineDue && !isAfterTick) continue
      for (const request of requests) this.#answer(request, isDeadlineDue ? applier.time : now)
    }
    return isDeadlineDue ? ready.flatMap(({ isAfterTick, requests }) => isAfterTick ? [] : requests) : []
  }

  /** Makes blocked reads wait until the tick (an empty entry) at `index` has been applied. */
  deferUntil(index: LogIndex, requests: ReadonlyArray<string>): void {
    this.#confirmed.push({ index, requests, isAfterTick: true })
  }

  /** Called when the leader steps down. The requests are retried with the next leader. */
  clear(): void {
    this.#unconfirmed.clear()
    this.#confirmed = []
  }

  #answerAccessQuery(request: string): void {
    const { lockStore, requests } = this.#deps
    const operation = requests.get(request)?.operation
    if (!operation || !("query" in operation) || operation.query._tag !== "AccessChanges") return
    const table = lockStore.access()
    const state = operation.query.withState === true && { state: table.state }
    requests.settle(request, { _tag: "AccessChanges", changes: table.changes, ...state })
  }

  #answer(request: string, now: number): void {
    const { env, lockStore, requests } = this.#deps
    const operation = requests.get(request)?.operation
    if (!operation || !("query" in operation) || operation.query._tag === "AccessChanges") return
    const answer = lockStore.answer(operation.query, now)
    if (answer._tag === "Check" && !answer.valid) env.metrics.fencingRejections++
    requests.settle(request, answer)
  }
}
