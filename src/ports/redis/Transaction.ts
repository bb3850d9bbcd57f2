/**
 * Executes a command, script or transaction atomically, using optimistic concurrency control. The command runs on a
 * view of the locks. Its changes are committed only if everything it read is unchanged; otherwise it is retried.
 *
 * A reply therefore reflects a single state: either one linearizable read, or the state at the commit. Because a commit
 * validates its reads, the first attempt can speculate that the lock is free, or that this node's local state is fresh.
 */
import { Effect } from "effect"
import { isDeepStrictEqual } from "node:util"
import type { TransactStep } from "../../lock/LockCommand.ts"
import type { Pacer } from "../CpuPacer.ts"
import { orErrorReply, Rejection } from "./Errors.ts"
import type { Reply } from "./Reply.ts"
import {
  type Change,
  type KeyState,
  type KeyStates,
  locksMax,
  type Plan,
  type Take,
  tooManyLocks,
  TransactionView
} from "./TransactionView.ts"

/** A command as a function of the locks. It may be run several times, and may throw a `Rejection`. */
export type Program = (view: TransactionView) => Reply

/** The fencing tokens of the acquired locks, by lock name. */
export type Tokens = ReadonlyMap<string, number>

/** A running command's view of its connection. */
export interface CommandTurn {
  /** Whether the running command is the only one that the client has sent and is waiting for. */
  readonly isAlone: () => boolean
  /** Succeeds when another command has arrived, or the connection is closing. */
  readonly awaitSuccessor: Effect.Effect<void>
}

/** One command's plan as part of a batch. */
export interface Step {
  readonly plan: Plan
  readonly logged: TransactStep
  /** The expected states of the locks that the step changes. */
  readonly after: KeyStates
}

/** Access to the cluster's locks with one client's permissions. */
export interface Backend {
  /** Reads the given locks in one atomic, linearizable read. */
  readonly read: (names: ReadonlyArray<string>) => Effect.Effect<KeyStates, Rejection>
  /** Guesses a lock's state from what this node knows, which may be outdated. */
  readonly readLocal: (name: string) => Effect.Effect<KeyState, Rejection>
  /** Commits a transaction's changes. On a conflict, changes nothing and returns null. */
  readonly commit: (plan: Plan) => Effect.Effect<Tokens | null, Rejection>
  /** Waits briefly in the lock's queue, stopping early if `until` completes. Leaves the queue before returning. */
  readonly wait: (take: Take, until: Effect.Effect<void>) => Effect.Effect<Tokens | null, Rejection>
  /** Whether the name is valid and the client may acquire the lock. Logs no denial. */
  readonly mayUse: (name: string) => boolean
  /** Denies an acquire of a lock that a read has found held. Returns false if the acquire may get an error instead. */
  readonly deny: (take: Take) => Effect.Effect<boolean>
  /** Prepares a step without submitting it. With `ifFree`, the plan is one acquire, skipped if the lock is in use. */
  readonly stage: (plan: Plan, before: KeyStates, ifFree: boolean) => Effect.Effect<Step>
  /** Commits steps in order, up to the first that fails. Returns the tokens of each, or null if it was skipped. */
  readonly commitBatch: (steps: ReadonlyArray<Step>) => Effect.Effect<ReadonlyArray<Tokens | null>, Rejection>
}

/** Returns a plan's change if it is the only one and depends only on the lock that it changes; otherwise undefined. */
export const singleChange = ({ changes: [change], conditions }: Plan): Change | undefined =>
  conditions.length === 1 && !conditions[0]!.includesDeadline &&
    (change?._tag !== "Update" || change.value === undefined)
    ? change
    : undefined

export interface Execution {
  readonly known: KeyStates
  readonly view: TransactionView
  readonly plan: Plan
  readonly reply: Reply
  /** The rejection that the command threw. Valid only if the view is complete, since a wrong guess can cause one. */
  readonly rejection: Rejection | null
}

export interface Executor {
  readonly pacer: Pacer
  readonly program: Program
}

interface Context extends Executor {
  readonly backend: Backend
  readonly turn: CommandTurn
}

const conflictsMax = 32

export const transact = Effect.fnUntraced(function*(context: Context) {
  let run = yield* execute(context, nothingKnown)
  if (run.view.names.length > 0) {
    const guess = yield* firstGuess(context, run)
    const tokens = guess && (yield* commitGuess(context, guess))
    if (guess && tokens) return yield* replyAfter(context, guess.run, tokens)
    if (guess?.change._tag === "Take") run = guess.ifUnavailable!
  }
  for (let conflicts = 0; conflicts < conflictsMax; conflicts++) {
    if (conflicts > 0 || !run.view.isComplete) run = yield* executeOnSnapshot(context, run.view.names)
    if (run.rejection !== null) return yield* Effect.fail(run.rejection)
    if (run.plan.changes.length === 0) return run.reply
    const tokens = yield* context.backend.commit(run.plan)
    if (tokens !== null) return yield* replyAfter(context, run, tokens)
  }
  return yield* Effect.fail(contended)
})

export const nothingKnown: KeyStates = new Map()

/** The cost of the read or commit of one lock, which follows an execution. */
export const lockSteps = 100

export const execute = ({ pacer, program }: Executor, known: KeyStates, tokens?: Tokens): Effect.Effect<Execution> =>
  Effect.map(pacer.admit, () => {
    const view = new TransactionView(known, tokens)
    try {
      const reply = orErrorReply(() => program(view))
      view.budget.spendOn(reply)
      return { known, view, plan: view.plan(), reply, rejection: null }
    } catch (error) {
      if (!(error instanceof Rejection)) throw error
      return { known, view, plan: { conditions: view.conditions(), changes: [] }, reply: null, rejection: error }
    } finally {
      pacer.charge(view.budget.spent + view.names.length * lockSteps)
    }
  })

/** Executes a command on one consistent read. If a script accesses further locks, all locks are read again together. */
const executeOnSnapshot = Effect.fnUntraced(function*(context: Context, first: ReadonlyArray<string>) {
  const names = new Set(first)
  while (names.size <= locksMax) {
    const run = yield* execute(context, yield* context.backend.read([...names]))
    if (run.view.isComplete) return run
    for (const name of run.view.names) names.add(name)
  }
  return yield* Effect.fail(tooManyLocks)
})

interface Guess {
  readonly run: Execution
  readonly change: Change
  /** For an acquire, the precomputed execution to use if the lock turns out to be unavailable. */
  readonly ifUnavailable?: Execution
}

/** Predicts the change that a single-lock command will make, without querying the leader. Returns null if it cannot. */
const firstGuess = Effect.fnUntraced(function*(context: Context, initialRun: Execution) {
  const [name = "", other] = initialRun.view.names
  if (other !== undefined || initialRun.view.needsRead) return null
  const take = singleChange(initialRun.plan)
  if (take !== undefined) {
    const ifUnavailable = yield* execute(context, new Map([[name, { _tag: "Unavailable" }]]))
    return { run: initialRun, change: take, ifUnavailable } as Guess
  }
  const local = yield* context.backend.readLocal(name)
  if (local._tag !== "Held") return null
  const run = yield* execute(context, new Map([[name, local]]))
  const change = singleChange(run.plan)
  return change?.name === name ? { run, change } as Guess : null
})

const commitGuess = Effect.fnUntraced(function*({ backend, turn }: Context, { change, run }: Guess) {
  const tokens = yield* backend.commit(run.plan)
  // Wait only with a TTL: if this node crashed during the wait, no client would know of the grant or release it.
  const mayWait = tokens === null && change._tag === "Take" && change.ttlMs !== null && turn.isAlone()
  return mayWait ? yield* backend.wait(change, turn.awaitSuccessor) : tokens
})

/** Returns the reply after a commit. A command that reads a new fencing token is re-executed with the real token. */
export const replyAfter = (executor: Executor, run: Execution, tokens: Tokens): Effect.Effect<Reply, Rejection> =>
  run.view.needsTokens
    ? Effect.flatMap(
      execute(executor, run.known, tokens),
      ({ plan, reply }) => isDeepStrictEqual(plan, run.plan) ? Effect.succeed(reply) : Effect.fail(dependsOnToken)
    )
    : Effect.succeed(run.reply)

const contended = new Rejection(
  "TRYAGAIN",
  "conflict",
  `Other clients changed these locks during each of Holdfast's ${conflictsMax} attempts. Nothing was done.`
)

const dependsOnToken = new Rejection(
  "UNCERTAIN",
  "unsupported",
  "This script's writes depend on the token of a lock that it acquires. Holdfast applied them with 0 as the token."
)
