/**
 * What the statements of a script do: see `Code.ts`.
 */
import {
  type Assign,
  type Block,
  declare,
  type Expression,
  Left,
  listOf,
  type Statement,
  type Variable
} from "./Expressions.ts"
import { isTrue, numberIn, ScriptError, type Value } from "./Values.ts"

export const local = (count: number, values: ReadonlyArray<Expression>): Statement => {
  const listed = listOf(values)
  return (here) => {
    const given = listed(here)
    let next = here
    for (let at = 0; at < count; at++) next = declare(next, given[at])
    return next
  }
}

/** The function sees its own name. */
export const localFunction = (made: Expression): Statement => (here) => {
  const next = declare(here, undefined)
  next.value = made.one(next)
  return next
}

export const assign = (targets: ReadonlyArray<Assign>, values: ReadonlyArray<Expression>): Statement => {
  const listed = listOf(values)
  return (here) => {
    const places = targets.map((find) => find(here))
    const given = listed(here)
    places.forEach((set, at) => set(given[at]))
    return here
  }
}

export const evaluate = ({ one }: Expression): Statement => (here) => {
  one(here)
  return here
}

export const leave = (values: ReadonlyArray<Expression> | null): Statement => {
  const listed = values === null ? null : listOf(values)
  return (here) => new Left(listed === null ? null : listed(here))
}

export const within = (body: Block): Statement => (here) => body(here) ?? here

/** Each branch with its condition; the last one may have none. */
export const branch = (branches: ReadonlyArray<readonly [Expression | null, Block]>): Statement => (here) => {
  const found = branches.find(([condition]) => condition === null || isTrue(condition.one(here)))
  return found?.[1](here) ?? here
}

/** Runs the body until it says that this is enough. */
const repeated = (here: Variable, turn: () => Left | null | "enough"): Variable | Left => {
  while (true) {
    here.run.spend(1)
    const left = turn()
    if (left === "enough" || left?.values === null) return here
    if (left !== null) return left
  }
}

export const whileTrue = (condition: Expression, body: Block): Statement => (here) =>
  repeated(here, () => isTrue(condition.one(here)) ? body(here) : "enough")

/** The condition sees the variables of the body, so it is a last statement there, which leaves with its value. */
export const repeatUntil = (body: Block): Statement => (here) => {
  let isDone = false
  const left = repeated(here, () => {
    const left = body(here)
    isDone = left instanceof Until && left.isTrue
    return isDone ? "enough" : left instanceof Until ? null : left
  })
  return left
}

class Until extends Left {
  readonly isTrue: boolean

  constructor(value: Value) {
    super([])
    this.isTrue = isTrue(value)
  }
}

export const until = (condition: Expression): Statement => (here) => new Until(condition.one(here))

export const forNumbers = (bounds: ReadonlyArray<Expression>, body: Block): Statement => (here) => {
  const [from, to, step = 1] = bounds.map(({ one }) => numberIn(one(here)))
  if (from === undefined || to === undefined || step === 0) throw new ScriptError("'for' needs numbers")
  let at = from - step
  return repeated(here, () => {
    at += step
    return (step > 0 ? at <= to : at >= to) ? body(declare(here, at)) : "enough"
  })
}

export const forEach = (count: number, values: ReadonlyArray<Expression>, body: Block): Statement => {
  const listed = listOf(values)
  return (here) => {
    const [next, state, first] = listed(here)
    if (typeof next !== "function") throw new ScriptError("'for' needs a function, such as that of ipairs")
    let control = first
    return repeated(here, () => {
      const values = next([state, control])
      control = values[0]
      if (control === undefined) return "enough"
      let inner = here
      for (let at = 0; at < count; at++) inner = declare(inner, values[at])
      return body(inner)
    })
  }
}
