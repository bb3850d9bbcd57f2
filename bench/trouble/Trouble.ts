/**
 * The nemesis: injects random faults and operations one after another until the time is up, and counts them. In the
 * last part of a run it terminates no process, so that processes live long enough to reveal leaks.
 */
import { Console, Effect, Random } from "effect"
import type { TestNode } from "../../test/e2e/harness/TestNode.ts"
import { nowMillis } from "../lib/Now.ts"
import type { Fault as Seen } from "../load/Recorder.ts"
import type { Fault } from "./Faults.ts"
import type { Operation } from "./Operations.ts"

/** How often a fault or operation was performed and rejected, and the last error. */
export interface Deed {
  done: number
  refused: number
  lastRefusal: string | null
}

/** The available faults and operations, and their counts. A nemesis without operations never restarts nodes. */
export interface Account {
  readonly faults: ReadonlyArray<Fault>
  readonly operations: ReadonlyArray<Operation>
  readonly deeds: Map<string, Deed>
  /** Nodes that exited without being terminated by the nemesis. */
  readonly deaths: Array<Seen>
}

export const make = (faults: ReadonlyArray<Fault>, operations: ReadonlyArray<Operation>): Account => ({
  faults,
  operations,
  deeds: new Map([...faults, ...operations].map(({ name }) => [name, { done: 0, refused: 0, lastRefusal: null }])),
  deaths: []
})

const pauseMillisMin = 300
const pauseMillisMax = 3_000
const operationShare = 0.4

/** Runs until `overAt`. After `calmAt`, no process is terminated. */
export const cause = Effect.fnUntraced(function*(
  account: Account,
  nodes: ReadonlyArray<TestNode>,
  { calmAt, overAt }: { readonly calmAt: number; readonly overAt: number }
) {
  while (nowMillis() < overAt) {
    yield* Effect.sleep(yield* Random.nextIntBetween(pauseMillisMin, pauseMillisMax))
    if (account.operations.length > 0) yield* startDead(account, nodes)
    const mayEnd = nowMillis() < calmAt
    const share = account.operations.length === 0 ? 0 : operationShare
    yield* (yield* Random.next) < share ? operate(account, nodes, mayEnd) : hurt(account, nodes, mayEnd)
  }
  if (account.operations.length > 0) yield* startDead(account, nodes)
})

const draw = <A>(from: ReadonlyArray<A>): Effect.Effect<A> =>
  Effect.map(Random.nextIntBetween(0, from.length - 1), (at) => from[at]!)

const hurt = Effect.fnUntraced(function*(account: Account, nodes: ReadonlyArray<TestNode>, mayEnd: boolean) {
  const { happen, name } = yield* draw(account.faults.filter(({ ends }) => mayEnd || !ends))
  yield* happen(nodes)
  note(account, name, null)
  yield* Console.error(name)
})

const operate = Effect.fnUntraced(function*(account: Account, nodes: ReadonlyArray<TestNode>, mayEnd: boolean) {
  const { happen, name } = yield* draw(account.operations.filter(({ ends }) => mayEnd || !ends))
  const refusal = yield* happen(nodes)
  note(account, name, refusal)
  yield* Console.error(refusal === null ? name : `${name}: ${refusal}`)
})

const note = ({ deeds }: Account, name: string, refusal: string | null): void => {
  const deed = deeds.get(name)
  if (deed === undefined) return
  if (refusal === null) deed.done += 1
  else {
    deed.refused += 1
    deed.lastRefusal = refusal
  }
}

const startDead = ({ deaths }: Account, nodes: ReadonlyArray<TestNode>) =>
  Effect.forEach(
    nodes.filter((node) => !node.isRunning()),
    (node) => {
      const lastWords = node.process().stderr().trimEnd().split("\n").slice(-3).join(" / ")
      deaths.push({ rule: "node ended by itself", message: `${node.nodeId}: ${lastWords}` })
      return node.start
    },
    { discard: true }
  )
