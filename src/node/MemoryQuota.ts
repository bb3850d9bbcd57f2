/**
 * Keeps the lock state within the memory limit of every voter.
 *
 * All nodes hold the same state, so the leader compares the size of its own copy with the smallest limit of any voter.
 * A command that would exceed that limit is rejected before it enters the log (`lock/MemoryQuota.ts`). The leader
 * reserves memory for a command on accepting it, without waiting for the command to be applied.
 */
import { Context, Effect } from "effect"
import { ShortLivedMap } from "../data/ShortLivedMap.ts"
import { bytesAddedBy, type QuotaExceeded } from "../lock/MemoryQuota.ts"
import type { LogIndex } from "../raft/Entry.ts"
import { membersOf, type RaftState } from "../raft/RaftState.ts"
import * as CoalescedTimers from "../time/CoalescedTimers.ts"
import { type Command, isAccess } from "./Command.ts"
import type { LockStore } from "./LockStore.ts"
import type { MemberVersions } from "./peers/MemberVersions.ts"

/** The memory limit for lock state in this process, in bytes; 0 means unlimited. */
export class MemoryLimit extends Context.Service<MemoryLimit, number>()("node/MemoryLimit") {}

export interface MemoryUsage {
  readonly usedBytes: number
  /** The memory limit that applies to every node; null if no voter has a limit. */
  readonly maxBytes: number | null
}

interface Dependencies {
  readonly lockStore: Pick<LockStore["Service"], "table">
  readonly memberVersions: Pick<MemberVersions, "of">
  readonly memoryLimit: number
}

export class MemoryQuota {
  readonly #deps: Dependencies
  /** The bytes reserved for commands that this leader has accepted but not yet applied. */
  #reservedBytes = 0
  /** The bytes reserved for commands that have not been appended to the log yet. */
  #unproposedBytes = 0
  readonly #bytesByEntry = new ShortLivedMap<LogIndex, number>()
  #rejections = 0

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /** The number of commands rejected because memory was full. */
  get rejections(): number {
    return this.#rejections
  }

  usage(state: RaftState): MemoryUsage {
    return { usedBytes: this.#deps.lockStore.table().bytes(), maxBytes: this.#limit(state) || null }
  }

  /** Reserves memory for a command, or returns the reason for rejecting the command. Called only on the leader. */
  reserve(state: RaftState, command: Command): QuotaExceeded | undefined {
    if (isAccess(command)) return undefined
    const bytes = bytesAddedBy(command)
    if (bytes === 0) return undefined
    const limit = this.#limit(state)
    if (limit === 0) return undefined
    const rejection = this.#deps.lockStore.table().checkQuota(command, this.#reservedBytes + bytes, limit)
    if (rejection === undefined) {
      this.#reservedBytes += bytes
      this.#unproposedBytes += bytes
    } else if (rejection === "full") this.#rejections++
    return rejection
  }

  /** Records that all accepted commands have been appended to the log, at or before `index`. */
  proposed(index: LogIndex): void {
    if (this.#unproposedBytes === 0) return
    this.#bytesByEntry.set(index, (this.#bytesByEntry.get(index) ?? 0) + this.#unproposedBytes)
    this.#unproposedBytes = 0
  }

  applied(index: LogIndex): void {
    const bytes = this.#bytesByEntry.get(index)
    if (bytes === undefined) return
    this.#bytesByEntry.delete(index)
    this.#reservedBytes -= bytes
  }

  /** Drops all reservations. Called when the leader steps down, because its entries may never be applied. */
  clear(): void {
    this.#reservedBytes = 0
    this.#unproposedBytes = 0
    this.#bytesByEntry.clear()
  }

  /** Logs when this leader starts and stops rejecting commands for lack of memory, and once a minute in between. */
  monitor(now: () => number, state: () => RaftState): Effect.Effect<never> {
    let seen = 0
    let warnedAtMillis: number | null = null
    const check = Effect.suspend(() => {
      const isRejecting = this.#rejections > seen
      seen = this.#rejections
      const usage = this.usage(state())
      if (isRejecting && now() >= (warnedAtMillis ?? -Infinity) + warningIntervalMillis) {
        warnedAtMillis = now()
        return Effect.annotateLogs(Effect.logWarning(fullWarning), { ...usage })
      }
      if (warnedAtMillis === null || usage.usedBytes > (usage.maxBytes ?? Infinity) * recoveredRatio) return Effect.void
      warnedAtMillis = null
      return Effect.annotateLogs(Effect.logInfo("memory is available again; accepting new locks"), { ...usage })
    })
    return Effect.forever(Effect.andThen(check, CoalescedTimers.pause(checkIntervalMillis)))
  }

  /**
   * Returns the smallest memory limit of this node and the voters, or 0 for no limit.
   */
  #limit(state: RaftState): number {
    let smallest = this.#deps.memoryLimit
    for (const member of membersOf(state)) {
      const isOtherVoter = member.voter && member.nodeId !== state.self
      const limit = isOtherVoter ? this.#deps.memberVersions.of(member)?.memoryLimit ?? 0 : 0
      if (limit > 0 && (smallest === 0 || limit < smallest)) smallest = limit
    }
    return smallest
  }
}

const fullWarning = "the memory limit is reached: rejecting new sessions, locks and waiters. Held locks can still be " +
  "renewed and released"

const checkIntervalMillis = 1_000
const warningIntervalMillis = 60_000
const recoveredRatio = 0.9
