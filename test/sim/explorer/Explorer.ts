/**
 * A model checker for the production Raft core. It applies the pending inputs of a cluster in every order, and checks
 * the simulator's invariants after each step. The search is breadth-first, so a violation has the shortest trace.
 *
 * No input has to occur, which covers message loss. A state is therefore skipped if an earlier one had the same nodes,
 * the same history and at least the same pending inputs. States are compared exactly, not by a hash.
 *
 * The results hold only within the bounds in `Scenarios.ts`. The explorer does not check liveness or reads. It does not
 * duplicate messages, process several events in one turn, or let a write take long enough to count as stalled. A
 * follower never withholds its vote because of recent contact with a leader.
 */
import type { Entry } from "../../../src/raft/Entry.ts"
import type { NodeId } from "../../../src/raft/Membership.ts"
import { checkerOf } from "../../../src/sim/invariants/all.ts"
import type { NewTable, World } from "../../../src/sim/World.ts"
import { connectionTo, contentOf, type ExploredNode, type Input, Transition } from "./ExploredNode.ts"
import { cached, Interner } from "./Interner.ts"

/** What the invariants have recorded on the way to a state. */
interface History extends Pick<World, "committed" | "configs"> {
  readonly tables: ReadonlyArray<ReadonlyMap<number | string, unknown>>
}

/** A state of the cluster. All numbers are those of an `Interner`. */
interface State {
  readonly nodes: ReadonlyArray<number>
  readonly history: number
  /** The messages in flight and the events that may still occur, in ascending order. */
  readonly pending: ReadonlyArray<number>
  readonly origin: { readonly state: State; readonly input: number } | null
}

export interface Step {
  readonly before: ExploredNode
  readonly input: Input
  readonly after: ExploredNode
}

export class Explorer {
  readonly #ids: ReadonlyArray<NodeId>
  readonly #nodes = new Interner(contentOf)
  readonly #inputs = new Interner<Input>()
  readonly #entries = new Interner<Entry>()
  readonly #disks = new Interner<unknown>()
  readonly #histories = new Interner<History>(({ committed, tables }) => [committed, tables.map(sortedByKey)])
  readonly #canonical = new Map<Entry, Entry>()
  readonly #diskIds = new Map<number, number>()
  readonly #results = new Map<number, Map<number, Result>>()
  readonly #syncs: ReadonlyArray<number>
  #start: State

  /** Starts with these nodes, and connects them. */
  constructor(nodes: ReadonlyArray<ExploredNode>) {
    this.#ids = nodes.map(({ id }) => id)
    this.#syncs = this.#ids.map((to) => this.#inputs.idOf({ _tag: "Sync", to }))
    const history = this.#histories.idOf({ committed: [], configs: [], tables: [] })
    this.#start = { nodes: nodes.map((node) => this.#nodes.idOf(node)), history, pending: [], origin: null }
    for (const node of nodes) this.apply(...this.#ids.flatMap((to) => to === node.id ? [] : connectionTo(to, node)))
  }

  /** Returns a node of the prepared state. */
  node(id: NodeId): ExploredNode {
    return this.#nodes.get(this.#start.nodes[this.#ids.indexOf(id)]!)
  }

  /** Prepares the state by applying these inputs in order. */
  apply(...inputs: ReadonlyArray<Input>): void {
    for (const input of inputs) this.#start = this.#step(this.#start, this.#inputs.idOf(input))
  }

  /** Prepares the state by running these nodes until they are idle. Messages to other nodes are lost. */
  settle(...ids: ReadonlyArray<NodeId>): void {
    this.run(({ to }) => ids.includes(to))
    this.loseMessagesTo(...this.#ids)
  }

  /** Prepares the state by applying the pending inputs that match, until there are none. */
  run(matches: (input: Input) => boolean): void {
    const next = () => this.#enabled(this.#start).map((id) => this.#inputs.get(id)).find(matches)
    for (let input = next(); input !== undefined; input = next()) this.apply(input)
  }

  loseMessagesTo(...ids: ReadonlyArray<NodeId>): void {
    const pending = this.#start.pending.filter((input) => !ids.includes(this.#inputs.get(input).to))
    this.#start = { ...this.#start, pending }
  }

  /**
   * Explores the traces of up to `stepsMax` steps from the prepared state, in which each event occurs at most once.
   * Throws at the first violation. The search is complete if no longer trace reaches a new state.
   */
  explore(events: ReadonlyArray<Input>, stepsMax: number) {
    this.#results.clear()
    const visited = new Map<string, ReadonlyArray<State["pending"]>>()
    const visit = (state: State): boolean => {
      const key = keyOf(state)
      const earlier = visited.get(key) ?? []
      if (earlier.some((other) => includesAll(other, state.pending))) return false
      visited.set(key, [state.pending, ...earlier.filter((other) => !includesAll(state.pending, other))])
      return true
    }
    const pending = merged(this.#start.pending, events.map((event) => this.#inputs.idOf(event)))
    let frontier: ReadonlyArray<State> = [{ ...this.#start, pending, origin: null }].filter(visit)
    for (let [states, steps] = [1, 0];; steps++) {
      if (steps === stepsMax) return { states, steps, isComplete: false }
      frontier = frontier
        .flatMap((state) => this.#enabled(state).map((input) => this.#step(state, input)).filter(visit))
        .filter((state) => visited.get(keyOf(state))!.includes(state.pending))
      if (frontier.length === 0) return { states, steps, isComplete: true }
      states += frontier.length
    }
  }

  /** The distinct steps of the last search, without those of the preparation. */
  *stepsTaken(): Generator<Step> {
    for (const [from, results] of this.#results) {
      for (const [input, { node }] of results) {
        yield { before: this.#nodes.get(from), input: this.#inputs.get(input), after: this.#nodes.get(node) }
      }
    }
  }

  #enabled({ nodes, pending }: State): ReadonlyArray<number> {
    return [...this.#syncs.filter((_, at) => this.#nodes.get(nodes[at]!).writing !== null), ...pending]
  }

  #step(state: State, input: number): State {
    const origin = { state, input }
    try {
      const at = this.#ids.indexOf(this.#inputs.get(input).to)
      const { checks, histories, node, outputs } = this.#resultOf(state.nodes[at]!, input)
      const context = `${state.history} ${state.nodes.map((id) => this.#diskOf(id))}`
      const history = cached(histories, context, () => this.#check(state, at, checks))
      const taken = state.pending.indexOf(input)
      const pending = merged(taken === -1 ? state.pending : state.pending.toSpliced(taken, 1), outputs)
      return { nodes: state.nodes.with(at, node), history, pending, origin }
    } catch (cause) {
      const trace = this.#traceOf(origin).map((one, at) => `${at + 1}. ${describe(one)}`)
      throw new Error([cause instanceof Error ? cause.message : cause, ...trace].join("\n"), { cause })
    }
  }

  #resultOf(from: number, input: number): Result {
    return cached(cached(this.#results, from, () => new Map<number, Result>()), input, () => {
      const { checks, node, outputs } = new Transition(this.#nodes.get(from), this.#inputs.get(input))
      const sent = outputs.map((output) => this.#inputs.idOf(output))
      return { node: this.#nodes.idOf(node), outputs: sent, checks, histories: new Map() }
    })
  }

  /** Identifies all that the invariants read of a node that is not taking a step. */
  #diskOf(node: number): number {
    const { disk, members } = this.#nodes.get(node)
    return cached(this.#diskIds, node, () => this.#disks.idOf([disk, members]))
  }

  /** Runs the invariants on a copy of the state's history, and returns the new history. */
  #check(state: State, at: number, checks: Transition["checks"]): number {
    const past = this.#histories.get(state.history)
    const [committed, configs] = [[...past.committed], [...past.configs]]
    const tables: Array<History["tables"][number]> = []
    const newTable = () => tables[tables.length] = new Map(past.tables[tables.length])
    const nodes = state.nodes.map((id) => this.#nodes.get(id))
    const canonical = (entry: Entry) =>
      cached(this.#canonical, entry, () => this.#entries.get(this.#entries.idOf(entry)))
    const world = { nodes, committed, configs, canonical, now: () => 0, commandsOf: () => [] }
    const checker = checkerOf<ExploredNode>(world, [], newTable as NewTable)
    for (const [node, check] of checks) {
      nodes[at] = node
      check(checker)
    }
    const isUnchanged = committed.length === past.committed.length &&
      tables.every((table, which) => [...table].every(([key, value]) => past.tables[which]?.get(key) === value))
    return isUnchanged ? state.history : this.#histories.idOf({ committed, configs, tables })
  }

  #traceOf(origin: State["origin"]): ReadonlyArray<Input> {
    return origin === null ? [] : [...this.#traceOf(origin.state.origin), this.#inputs.get(origin.input)]
  }
}

/** A transition of one node, and the history that it leads to in each context in which it was checked. */
interface Result extends Pick<Transition, "checks"> {
  readonly node: number
  readonly outputs: ReadonlyArray<number>
  readonly histories: Map<string, number>
}

const keyOf = ({ history, nodes }: State): string => `${nodes} ${history}`

const sortedByKey = (table: History["tables"][number]) => [...table].toSorted(([a], [b]) => a < b ? -1 : 1)

const merged = (sorted: ReadonlyArray<number>, more: ReadonlyArray<number>): ReadonlyArray<number> =>
  more.length === 0 ? sorted : [...sorted, ...more].toSorted((a, b) => a - b)

/** Whether one sorted list contains another, including its duplicates. */
const includesAll = (all: ReadonlyArray<number>, some: ReadonlyArray<number>): boolean => {
  let found = 0
  for (let at = 0; found < some.length; at++) {
    if (all.length - at < some.length - found || all[at]! > some[found]!) return false
    if (all[at] === some[found]) found += 1
  }
  return true
}

const describe = (input: Input): string => {
  if (input._tag === "Connect") return `${input.to}: Connect from ${input.from}`
  if (input._tag !== "Receive") return `${input.to}: ${input._tag === "Handle" ? input.event._tag : input._tag}`
  const { _tag, ...fields } = input.message
  const text = JSON.stringify(fields, (field, value) => field === "payload" ? value._tag : value)
  return `${input.to}: ${_tag} from ${input.from} ${text}`
}
