/**
 * Executes the waiting commands of one connection in order, on one read and with at most one commit.
 *
 * Each command runs on the result of the read, updated with the planned changes of the commands before it. Its reads
 * and changes become one step of a log command, and the state machine stops at the first step whose reads are no longer
 * valid. A reply is used only if its step was applied, so a wrong plan costs a retry and never gives a wrong reply.
 *
 * A batch ends early at:
 *
 * - a command that changes the connection's state, such as `SELECT` or `WATCH`;
 * - a lock that another client has changed since the batch read it;
 * - a script that reads the token of a lock that an earlier command of the batch acquires;
 * - in some cases, a script that accesses a lock which is not in its `KEYS`.
 */
import { Effect } from "effect"
import { Rejection } from "./Errors.ts"
import type { Reply } from "./Reply.ts"
import {
  type Backend,
  execute,
  type Execution,
  type Executor,
  lockSteps,
  nothingKnown,
  type Program,
  replyAfter,
  singleChange,
  type Step,
  type Tokens
} from "./Transaction.ts"
import type { KeyState, KeyStates, Take } from "./TransactionView.ts"

/** A batch ends after the command that reaches one of these limits, which bound its log entry and its replies. */
const limits = { locks: 256, valueBytes: 256 * 1024, steps: 200_000 } as const

export interface BatchContext extends Pick<Executor, "pacer"> {
  readonly backend: Backend
}

interface Planned {
  readonly executor: Executor
  readonly run: Execution
  /** Set if the command only acquires one lock. It then needs no read, because both possible replies are known. */
  readonly ifUnavailable: Execution | undefined
  /** The step that validates the reply. Absent if the command accesses no lock, or precedes the first change. */
  readonly step?: Step
}

/**
 * Returns the replies to a prefix of the commands. The other commands have had no effect. The prefix is empty if the
 * first command must run alone, for example to find out why it fails.
 */
export const transactBatch = Effect.fnUntraced(function*(
  context: BatchContext,
  programs: ReadonlyArray<Program>
): Effect.fn.Return<ReadonlyArray<Reply>> {
  const { backend } = context
  const surveyed = yield* survey(context, programs)
  if (surveyed.filter(accessesLocks).length < 2) return repliesBefore(surveyed, accessesLocks)
  const states = yield* orRejection(read(context, surveyed))
  if (states instanceof Rejection) return repliesAfterFailure(surveyed, accessesLocks, states)
  const planned = yield* plan(backend, surveyed, new Map(states))
  const steps = planned.flatMap(({ step }) => step ?? [])
  // A batch saves nothing for a single change.
  if (steps.length < 2) return repliesBefore(planned, hasStep)
  const results = yield* orRejection(backend.commitBatch(steps))
  return results instanceof Rejection
    ? repliesAfterFailure(planned, hasStep, results)
    : yield* repliesAfterCommit(planned, results)
})

const accessesLocks = ({ run }: Planned): boolean => run.view.names.length > 0

const hasStep = ({ step }: Planned): boolean => step !== undefined

const orRejection = <A>(effect: Effect.Effect<A, Rejection>): Effect.Effect<A | Rejection> =>
  effect.pipe(Effect.catch(Effect.succeed))

/** Runs each command as if all locks were free, to find out which locks it accesses. */
const survey = Effect.fnUntraced(function*({ pacer }: BatchContext, programs: ReadonlyArray<Program>) {
  const surveyed: Array<Planned> = []
  const usage = new Usage()
  for (const program of programs) {
    const executor = { pacer, program }
    const run = yield* execute(executor, nothingKnown)
    const take = run.view.needsRead ? undefined : singleChange(run.plan)
    const failed = take && (yield* execute(executor, new Map([[take.name, { _tag: "Unavailable" }]])))
    const isAcquire = failed?.view.isComplete === true && failed.plan.changes.length === 0
    surveyed.push({ executor, run, ifUnavailable: isAcquire ? failed : undefined })
    if (usage.add(run, failed)) break
  }
  return surveyed
})

/**
 * Reads the locks that the commands may access. In the survey, a script that extends several locks returns at the first
 * one, so its declared keys are read too. Those need not be valid names, or readable by this client.
 */
const read = (
  { backend, pacer }: BatchContext,
  surveyed: ReadonlyArray<Planned>
): Effect.Effect<KeyStates, Rejection> => {
  const views = surveyed.flatMap(({ ifUnavailable, run }) => ifUnavailable ? [] : run.view)
  const accessed = new Set(views.flatMap(({ names }) => names))
  if (accessed.size === 0) return Effect.succeed(nothingKnown)
  const declared = [...new Set(views.flatMap(({ likelyNames }) => likelyNames))].filter((name) => !accessed.has(name))
  pacer.charge(declared.length * lockSteps)
  return backend.read([...accessed, ...declared.filter((name) => backend.mayUse(name))])
}

/** Plans the commands in order, up to the first one that needs a state that is not in `states`. */
const plan = Effect.fnUntraced(
  function*(backend: Backend, surveyed: ReadonlyArray<Planned>, states: Map<string, KeyState>) {
    const planned: Array<Planned> = []
    const usage = new Usage()
    let hasChanges = false
    for (const command of surveyed) {
      const { executor, ifUnavailable } = command
      const ifFree = ifUnavailable !== undefined
      const run: Execution | null = yield* executionOf(backend, command, states, hasChanges)
      if (run === null) break
      hasChanges ||= run.plan.changes.length > 0
      const step = hasChanges && accessesLocks(command) ? yield* backend.stage(run.plan, states, ifFree) : undefined
      for (const [name, state] of step?.after ?? []) states.set(name, state)
      planned.push({ executor, run, ifUnavailable, ...step && { step } })
      if (usage.add(run)) break
    }
    return planned
  }
)

/**
 * Before the first change, the read alone can deny an acquire. Attempts on a busy lock then need no commit, which each
 * change of its holder would end early.
 */
const executionOf = (backend: Backend, command: Planned, states: KeyStates, followsChange: boolean) => {
  const { executor, ifUnavailable, run } = command
  if (ifUnavailable === undefined) return accessesLocks(command) ? executeOn(executor, states) : Effect.succeed(run)
  const take = run.plan.changes[0] as Take
  if (followsChange || states.get(take.name)?._tag !== "Held") return Effect.succeed(run)
  return Effect.map(backend.deny(take), (isDenied) => isDenied ? ifUnavailable : run)
}

/** Returns null if the command needs an unknown state. The result does not refer to `states`, which will change. */
const executeOn = (executor: Executor, states: KeyStates): Effect.Effect<Execution | null> =>
  Effect.map(
    execute(executor, states),
    (run) =>
      run.view.isComplete ? { ...run, known: new Map(run.view.names.map((name) => [name, states.get(name)!])) } : null
  )

class Usage {
  #locks = 0
  #valueBytes = 0
  #steps = 0

  /** Adds one command, and returns whether the batch is full. */
  add({ plan, view }: Execution, alternative?: Execution): boolean {
    this.#locks += view.likelyNames.length
    this.#steps += view.budget.spent + (alternative?.view.budget.spent ?? 0)
    for (const change of plan.changes) this.#valueBytes += change._tag === "Release" ? 0 : change.value?.length ?? 0
    return this.#locks >= limits.locks || this.#valueBytes >= limits.valueBytes || this.#steps >= limits.steps
  }
}

const replyOf = ({ rejection, reply }: Execution): Reply => rejection ?? reply

const repliesBefore = (commands: ReadonlyArray<Planned>, isPending: (one: Planned) => boolean): Array<Reply> => {
  const first = commands.findIndex(isPending)
  return commands.slice(0, first < 0 ? undefined : first).map(({ run }) => replyOf(run))
}

/**
 * A request with an unknown outcome must not be repeated, and a request without a leader would only time out again.
 * Any other rejection changed nothing, and may concern only one of the commands.
 */
const repliesAfterFailure = (
  commands: ReadonlyArray<Planned>,
  isPending: (one: Planned) => boolean,
  failure: Rejection
): ReadonlyArray<Reply> =>
  failure.reason === "OutcomeUnknown" || failure.reason === "NoLeader"
    ? commands.map((one) => isPending(one) ? failure : replyOf(one.run))
    : repliesBefore(commands, isPending)

const repliesAfterCommit = Effect.fnUntraced(
  function*(planned: ReadonlyArray<Planned>, results: ReadonlyArray<Tokens | null>) {
    const replies: Array<Reply> = []
    const latestTokens = new Map<string, number>()
    const remaining = results.values()
    for (const { executor, ifUnavailable, run, step } of planned) {
      const tokens = step && remaining.next().value
      if (step !== undefined && tokens === undefined) break
      for (const [name, token] of tokens ?? []) latestTokens.set(name, token)
      if (tokens === null) replies.push(replyOf(ifUnavailable!))
      else if (tokens === undefined || run.rejection !== null) replies.push(replyOf(run))
      else replies.push(yield* orRejection(replyAfter(executor, run, latestTokens)))
      for (const { _tag, name } of run.plan.changes) if (_tag === "Release") latestTokens.delete(name)
    }
    return replies
  }
)
