/**
 * Runs multi-lock Redis commands during a rolling upgrade, while some member cannot read `Keys` and `Transact`. As in
 * the older release, a command runs as a sequence of single-lock operations. Each operation checks the lock's grant but
 * not its TTL, and the sequence is not isolated from other clients.
 */
import { Effect } from "effect"
import type { Tokens } from "../../../ports/redis/Transaction.ts"
import type { Change, KeyState, KeyStates, Plan } from "../../../ports/redis/TransactionView.ts"

export const readInSteps = <E>(
  names: ReadonlyArray<string>,
  read: (name: string) => Effect.Effect<KeyState, E>
): Effect.Effect<KeyStates, E> =>
  Effect.map(
    Effect.forEach(names, read, { concurrency: "unbounded" }),
    (states) => new Map(states.map((state, at) => [names[at]!, state]))
  )

interface Steps<E> {
  readonly read: (names: ReadonlyArray<string>) => Effect.Effect<KeyStates, E>
  readonly apply: (change: Change) => Effect.Effect<Tokens | null, E>
}

/**
 * Applies the planned changes one at a time, and returns null on a conflict. Acquires run first because only they can
 * be undone. Releases run last.
 */
export const commitInSteps = <E>(plan: Plan, steps: Steps<E>): Effect.Effect<Tokens | null, E> =>
  Effect.suspend(() => {
    const tokens = new Map<string, number>()
    const undo = Effect.suspend(() => Effect.ignore(releaseAll(tokens, steps)))
    return applyAll(plan, steps, tokens).pipe(
      Effect.tapError(() => undo),
      Effect.flatMap((isDone) => isDone ? Effect.succeed(tokens) : Effect.as(undo, null))
    )
  })

const applyAll = Effect.fnUntraced(function*<E>(plan: Plan, steps: Steps<E>, tokens: Map<string, number>) {
  const ofKind = (kind: Change["_tag"]) => plan.changes.filter(({ _tag }) => _tag === kind)
  for (const take of ofKind("Take")) {
    const token = (yield* steps.apply(take))?.get(take.name)
    if (token === undefined) return false
    tokens.set(take.name, token)
  }
  // Otherwise two commands that each acquire one lock if the other is free could both succeed.
  const others = plan.conditions.filter(({ name }) => !tokens.has(name))
  const states = others.length === 0 ? new Map() : yield* steps.read(others.map(({ name }) => name))
  if (others.some(({ grant, name }) => grantIn(states, name)?.session !== grant?.session)) return false
  for (const update of ofKind("Update")) if ((yield* steps.apply(update)) === null) return false
  for (const [at, release] of ofKind("Release").entries()) {
    // After the first release the command cannot be executed again. A grant that has ended needs no release.
    if ((yield* steps.apply(release)) === null && at === 0) return false
  }
  return true
})

const grantIn = (states: KeyStates, name: string) => {
  const state = states.get(name)
  return state?._tag === "Held" ? state.grant : null
}

const releaseAll = Effect.fnUntraced(function*<E>(tokens: Tokens, steps: Steps<E>) {
  if (tokens.size === 0) return
  const states = yield* steps.read([...tokens.keys()])
  for (const [name, token] of tokens) {
    const grant = grantIn(states, name)
    if (grant?.token === token) yield* steps.apply({ _tag: "Release", name, grant, isUnconditional: false })
  }
})
