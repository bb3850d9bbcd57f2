/**
 * Appends a leader's entries. It batches commands, timestamps each entry with the replicated clock, and appends an
 * empty entry (a tick) when that clock must advance and there is no command.
 */
import type { Term } from "../raft/Entry.ts"
import { isHandingOver } from "../raft/LeadershipTransfer.ts"
import * as RaftCore from "../raft/RaftCore.ts"
import * as RaftLog from "../raft/RaftLog.ts"
import { isLeading, type RaftState } from "../raft/RaftState.ts"
import { andThen, nothing, type Step } from "../raft/StepResult.ts"
import type { Command } from "./Command.ts"
import type { Environment } from "./Environment.ts"
import type { LockStore } from "./LockStore.ts"
import type { MemoryQuota } from "./MemoryQuota.ts"
import type { Requests } from "./requests/PendingRequests.ts"
import * as LeaderClock from "./time/LeaderClock.ts"

/** The replicated clock must advance: a deadline has passed, or no entry was appended for a tick interval. */
export interface TickDue {
  readonly _tag: "TickDue"
  readonly term: Term
}

interface Dependencies {
  readonly env: Environment
  readonly lockStore: LockStore["Service"]
  readonly memoryQuota: Pick<MemoryQuota, "proposed">
  readonly requests: Pick<Requests, "get">
}

export class Proposer {
  readonly #deps: Dependencies
  #clock: LeaderClock.LeaderClock
  /** When this node last appended an entry, on the monotonic clock. */
  #appendedAtMillis: number

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.#appendedAtMillis = deps.env.now()
    this.#clock = LeaderClock.start(0, this.#appendedAtMillis)
  }

  /** The replicated time at the start of the current main-loop iteration. Meaningful only on the leader. */
  get time(): number {
    return LeaderClock.stamp(this.#clock)
  }

  /** Starts a new leader's replicated clock at the last timestamp in its log. */
  startClock({ log }: RaftState): void {
    this.#clock = LeaderClock.start(RaftLog.lastTime(log), this.#deps.env.now())
  }

  /** Advances the replicated clock. Called at the start of each iteration of the main loop. */
  advanceClock(state: RaftState): void {
    const { config, metrics, now } = this.#deps.env
    const clock = LeaderClock.advance(this.#clock, now(), config.timings.clockStepMillisMax)
    if (isLeading(state)) metrics.clockDroppedMicros += clock.droppedMicros - this.#clock.droppedMicros
    this.#clock = clock
  }

  /** Appends the commands to the log. Without commands, appends a tick (an empty entry) if a tick is due. */
  propose(before: Step, commands: ReadonlyArray<Command>, isTickDue: boolean): Step {
    let step = before
    for (let at = 0; at < commands.length; at += commandsPerEntryMax) {
      step = andThen(step, (state) => this.#append(state, commands.slice(at, at + commandsPerEntryMax)))
    }
    this.#deps.memoryQuota.proposed(step[0].log.lastIndex)
    return commands.length === 0 && isTickDue && this.#needsTick() && !isHandingOver(step[0]) ? this.tick(step) : step
  }

  tick(step: Step): Step {
    return andThen(step, (state) => this.#append(state, []))
  }

  /** Appends a tick (an empty entry) unless the last entry already has the current timestamp. */
  tickIfBehind(state: RaftState): Step {
    return RaftLog.lastTime(state.log) >= this.time ? nothing(state) : this.#append(state, [])
  }

  /**
   * Returns the monotonic time of the next tick (empty entry): the next expiry deadline, but at most one tick interval
   * after the last entry. Returns null if nothing depends on the clock, or while the next leader is being elected.
   */
  nextTickAt(state: RaftState): number | null {
    const { env, lockStore } = this.#deps
    if (!isLeading(state)) return null
    if (isHandingOver(state)) return null
    const deadline = lockStore.table().nextDeadline()
    if (deadline === undefined && !lockStore.table().hasSessions && lockStore.table().restoreDelayMillis <= 0) {
      return null
    }
    // An entry that is not applied yet may already expire everything that is due.
    if (deadline === undefined || RaftLog.lastTime(state.log) >= deadline) return this.#idleAt()
    return Math.min(this.#idleAt(), env.now() + LeaderClock.millisUntil(this.#clock, deadline))
  }

  #append(state: RaftState, commands: ReadonlyArray<Command>): Step {
    const { env, lockStore, requests } = this.#deps
    const bytes = lockStore.encode(commands, { wallMillis: env.wallNow(), historyMax: env.config.historyKept })
    if (bytes.length > entryBytesMax && commands.length > 1) {
      const half = Math.ceil(commands.length / 2)
      return andThen(this.#append(state, commands.slice(0, half)), (next) => this.#append(next, commands.slice(half)))
    }
    this.#appendedAtMillis = env.now()
    const step = RaftCore.step(state, {
      _tag: commands.length === 0 ? "ClockMoved" : "Proposed",
      bytes,
      time: this.time
    })
    const { lastIndex } = step[0].log
    env.metrics.proposed(lastIndex, this.#appendedAtMillis)
    env.traces?.proposed(lastIndex, state.term, commands, (request) => requests.get(request))
    return step
  }

  #idleAt(): number {
    return this.#appendedAtMillis + this.#deps.env.config.timings.clockTickMillis
  }

  /**
   * Whether a tick (an empty entry) is due. Uses the same deadline as the tick timer. With a separately computed
   * deadline, rounding could make the timer fire while no tick is due.
   */
  #needsTick(): boolean {
    const { env, lockStore } = this.#deps
    return env.now() >= this.#idleAt() || (lockStore.table().nextDeadline() ?? Infinity) <= this.time
  }
}

/**
 * The maximum number of commands per log entry. A large burst of requests is split into several entries, which clients,
 * leader and followers can process concurrently.
 */
const commandsPerEntryMax = 128

/** The maximum entry size. An entry is never split across frames, so this is well below the frame size limit. */
const entryBytesMax = 4 * 1024 * 1024
