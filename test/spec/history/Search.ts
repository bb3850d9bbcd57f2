/**
 * Searches for a linearization of the events of one lock: a sequential order in which each event occurs between its
 * start and its end (Wing and Gong 1993, with the linked list and state memoization of Lowe 2017).
 *
 * The search is complete, but gives up after more states than any correct history needs.
 */
import { initial, type State, step } from "./Model.ts"
import type { Event, PreparedHistory } from "./PreparedHistory.ts"

export type Search =
  | { readonly found: "order" }
  /** The search failed. Events that started after `until` are not involved, and `order` is a longest valid prefix. */
  | { readonly found: "no order"; readonly until: number; readonly order: ReadonlyArray<Event>; readonly state: State }
  | { readonly found: "too many states" }

/** A choice that was made, and the remaining candidates. */
interface Choice {
  readonly candidates: ReadonlyArray<Candidate>
  next: number
  taken: number
}

interface Candidate {
  readonly at: number
  readonly after: State
}

export const search = (history: PreparedHistory, statesMax = 3_000_000): Search => {
  const left = new RemainingEvents(history.events)
  const visited = new Visited()
  const choices: Array<Choice> = []
  let state = initial
  let states = 0
  let until = 0
  let best: { readonly length: number; readonly order: ReadonlyArray<Event>; readonly state: State } | undefined
  while (!left.isEmpty) {
    until = Math.max(until, left.firstEnd())
    const candidates = candidatesOf(history, left, state)
    if (candidates.length === 0 && choices.length >= (best?.length ?? 0)) {
      best = { length: choices.length, order: orderOf(history, choices.slice(-orderShownMax)), state }
    }
    choices.push({ candidates, next: 0, taken: -1 })
    const next = advance(choices, left, visited)
    if (next === undefined) return { found: "no order", until, order: best?.order ?? [], state: best?.state ?? state }
    if (++states > statesMax) return { found: "too many states" }
    state = next
  }
  return { found: "order" }
}

const orderShownMax = 12

/** Backtracks to the latest choice that has untried candidates, and takes its next candidate. */
const advance = (choices: Array<Choice>, left: RemainingEvents, visited: Visited): State | undefined => {
  for (let choice = choices.at(-1); choice !== undefined; choice = choices.at(-1)) {
    if (choice.taken >= 0) left.putBack(choice.taken)
    choice.taken = -1
    for (let one = choice.candidates[choice.next++]; one !== undefined; one = choice.candidates[choice.next++]) {
      left.take(one.at)
      choice.taken = one.at
      if (visited.isNew(left.key(), one.after)) return one.after
      left.putBack(one.at)
      choice.taken = -1
    }
    choices.pop()
  }
  return undefined
}

const orderOf = (history: PreparedHistory, choices: ReadonlyArray<Choice>): ReadonlyArray<Event> =>
  choices.flatMap(({ taken }) => taken < 0 ? [] : [history.events[taken]!])

/**
 * The events that can come next, because no other remaining event ended before their start. Those without an effect are
 * tried first.
 */
const candidatesOf = (history: PreparedHistory, left: RemainingEvents, state: State): ReadonlyArray<Candidate> => {
  const firstEnd = left.firstEnd()
  const candidates: Array<Candidate> = []
  for (const at of left.startedBy(firstEnd)) {
    for (const after of step(history, state, history.events[at]!)) {
      // An event that has already ended can no longer be placed.
      if (after.time <= firstEnd) candidates.push({ at, after })
    }
  }
  const cost = ({ after, at }: Candidate): number =>
    after.holder === state.holder && after.until === state.until ? 0 : history.events[at]!.end
  return candidates.toSorted((a, b) => cost(a) - cost(b))
}

/** The events not yet ordered, as a linked list by start time. Each can be removed and restored. */
class RemainingEvents {
  readonly #events: ReadonlyArray<Event>
  readonly #next: Int32Array
  readonly #previous: Int32Array
  readonly #isTaken: Uint8Array
  /** The index from which no event has been removed from the list. */
  #frontier = 0

  constructor(events: ReadonlyArray<Event>) {
    this.#events = events
    // The last place is the head of the list.
    this.#next = Int32Array.from({ length: events.length + 1 }, (_, at) => at === events.length ? 0 : at + 1)
    this.#previous = Int32Array.from({ length: events.length + 1 }, (_, at) => at === 0 ? events.length : at - 1)
    this.#isTaken = new Uint8Array(events.length + 1)
  }

  get isEmpty(): boolean {
    return this.#next[this.#events.length] === this.#events.length
  }

  take(at: number): void {
    this.#next[this.#previous[at]!] = this.#next[at]!
    this.#previous[this.#next[at]!] = this.#previous[at]!
    this.#isTaken[at] = 1
    if (at >= this.#frontier) this.#frontier = at + 1
  }

  /** Restores a removed event. Events must be restored in the reverse order of their removal. */
  putBack(at: number): void {
    this.#next[this.#previous[at]!] = at
    this.#previous[this.#next[at]!] = at
    this.#isTaken[at] = 0
    if (at === this.#frontier - 1) {
      while (this.#frontier > 0 && this.#isTaken[this.#frontier - 1] === 0) this.#frontier--
    }
  }

  /** The earliest end of all remaining events. */
  firstEnd(): number {
    let end = Infinity
    for (let at = this.#first(); at < this.#events.length; at = this.#next[at]!) {
      const event = this.#events[at]!
      if (event.start > end) break
      end = Math.min(end, event.end)
    }
    return end
  }

  *startedBy(moment: number): Iterable<number> {
    for (let at = this.#first(); at < this.#events.length; at = this.#next[at]!) {
      if (this.#events[at]!.start > moment) return
      yield at
    }
  }

  /** Returns a key that identifies the set of remaining events: the frontier, and the events that remain before it. */
  key(): string {
    let key = String(this.#frontier)
    for (let at = this.#first(); at < this.#frontier; at = this.#next[at]!) key += `,${at}`
    return key
  }

  #first(): number {
    return this.#next[this.#events.length]!
  }
}

/** The states reached for each set of remaining events. A state that is dominated by one of them can be pruned. */
class Visited {
  readonly #states = new Map<string, Array<State>>()

  isNew(left: string, state: State): boolean {
    const key = `${state.holder};${state.released.join(",")};${left}`
    const seen = this.#states.get(key)
    if (seen === undefined) {
      this.#states.set(key, [state])
      return true
    }
    if (seen.some((one) => dominates(one, state))) return false
    seen.push(state)
    return true
  }
}

/**
 * Whether state `one` dominates state `other`: it is no later, its lease ends no later, and it has used no more
 * acquires of unknown outcome.
 */
const dominates = (one: State, other: State): boolean =>
  one.time <= other.time && one.until <= other.until && one.anonymous <= other.anonymous
