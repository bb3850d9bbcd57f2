/**
 * The nemesis: injects random faults and operations one after another until the time is up, and counts them. In the
 * last part of a run it terminates no process, so that processes live long enough to reveal leaks.
 */
import { Console, Effect, Random } from "effect"
import { nowMillis } from "../../../support/Now.ts"
import type { TestNode } from "../../../support/TestNode.ts"
import type { Fault as Seen } from "../load/Recorder.ts"
import type { Fault } from "./Faults.ts"
import type { Operation } from "./Operations.ts"

/** How often a fault or operation was performed and rejected, and the last error. */
export interface ActionCount {
  done: number
  refused: number
  lastError: string | null
}

/** The available faults and operations, and their counts. A nemesis without operations never restarts nodes. */
export interface Nemesis {
  readonly faults: ReadonlyArray<Fault>
  readonly operations: ReadonlyArray<Operation>
  readonly actions: Map<string, ActionCount>
  /** Nodes that exited without being terminated by the nemesis. */
  readonly deaths: Array<Seen>
}

export const make = (faults: ReadonlyArray<Fault>, operations: ReadonlyArray<Operation>): Nemesis => ({
  faults,
  operations,
  actions: new Map([...faults, ...operations].map(({ name }) => [name, { done: 0, refused: 0, lastError: null }])),
  deaths: []
})

const pauseMillisMin = 300
const pauseMillisMax = 3_000
const operationShare = 0.4
const retriesMax = 10
const retryMillis = 1_500

/** Runs until `overAt`. After `calmAt`, no process is terminated. */
export const cause = Effect.fnUntraced(function*(
  nemesis: Nemesis,
  nodes: ReadonlyArray<TestNode>,
  { calmAt, overAt }: { readonly calmAt: number; readonly overAt: number }
) {
  while (nowMillis() < overAt) {
    yield* Effect.sleep(yield* Random.nextIntBetween(pauseMillisMin, pauseMillisMax))
    if (nemesis.operations.length > 0) yield* startDead(nemesis, nodes)
    const mayEnd = nowMillis() < calmAt
    const share = nemesis.operations.length === 0 ? 0 : operationShare
    if ((yield* Random.next) < share) yield* operate(nemesis, nodes, yield* draw(nemesis, nemesis.operations, mayEnd))
    else yield* injectFault(nemesis, nodes, yield* draw(nemesis, nemesis.faults, mayEnd))
  }
  if (nemesis.operations.length > 0) yield* startDead(nemesis, nodes)
})

/**
 * Retries each operation that has only been rejected. A fault can cause any number of rejections, but a healed cluster
 * must accept the operation.
 */
export const retryRejected = Effect.fnUntraced(function*(nemesis: Nemesis, nodes: ReadonlyArray<TestNode>) {
  for (const operation of new Set(nemesis.operations)) {
    const count = nemesis.actions.get(operation.name)!
    for (let retries = 0; retries < retriesMax && count.done === 0 && count.refused > 0; retries++) {
      yield* Effect.delay(operate(nemesis, nodes, operation), retryMillis)
    }
  }
})

/** Prefers the actions that have not been tried, so that a long run cannot miss an action by chance. */
const draw = <A extends Fault | Operation>({ actions }: Nemesis, all: ReadonlyArray<A>, mayEnd: boolean) => {
  const allowed = all.filter(({ ends }) => mayEnd || !ends)
  const untried = allowed.filter(({ name }) => actions.get(name)!.done + actions.get(name)!.refused === 0)
  const from = untried.length > 0 ? untried : allowed
  return Effect.map(Random.nextIntBetween(0, from.length - 1), (at) => from[at]!)
}

const injectFault = Effect.fnUntraced(
  function*(nemesis: Nemesis, nodes: ReadonlyArray<TestNode>, { name, run }: Fault) {
    yield* run(nodes)
    note(nemesis, name, null)
    yield* Console.error(name)
  }
)

const operate = Effect.fnUntraced(
  function*(nemesis: Nemesis, nodes: ReadonlyArray<TestNode>, { name, run }: Operation) {
    const error = yield* run(nodes)
    note(nemesis, name, error)
    yield* Console.error(error === null ? name : `${name}: ${error}`)
  }
)

const note = ({ actions }: Nemesis, name: string, error: string | null): void => {
  const count = actions.get(name)
  if (count === undefined) return
  if (error === null) count.done += 1
  else {
    count.refused += 1
    count.lastError = error
  }
}

const startDead = ({ deaths }: Nemesis, nodes: ReadonlyArray<TestNode>) =>
  Effect.forEach(
    nodes.filter((node) => !node.isRunning()),
    (node) => {
      const lastOutput = node.process().stderr().trimEnd().split("\n").slice(-3).join(" / ")
      deaths.push({ rule: "node ended by itself", message: `${node.nodeId}: ${lastOutput}` })
      return node.start
    },
    { discard: true }
  )

/** Formats the counts, including the actions that were rejected or never exercised. */
export const formatActions = (all: ReadonlyMap<string, ActionCount>): ReadonlyArray<string> => [
  "Injected faults and operations:",
  ...[...all].map(([name, { done, refused }]) =>
    `  ${String(done).padStart(4)} ${name}${refused > 0 ? `, and ${refused} rejected` : ""}`
  ),
  ...[...all].filter(([, { done }]) => done === 0).map(([name, { lastError }]) =>
    `  NOT EXERCISED: ${name} (${lastError === null ? "never selected: the run was too short" : lastError})`
  )
]
