/**
 * Compiled Lua statements. See `Expressions.ts` for how variables are represented.
 */
import { type Assignable, declare, type Expression, invoke, listOf, type Scope, unary } from "./Expressions.ts"
import { isTruthy, ScriptError, type Values } from "./Values.ts"

/** An early exit from a block: `return` with its values, or `break` with none. */
class Exit {
  readonly values: Values | null

  constructor(values: Values | null) {
    this.values = values
  }
}

const breakExit = new Exit(null)

/** A compiled statement. Running it returns the scope for the next statement, or an `Exit` for `return` or `break`. */
export type Statement = (scope: Scope) => Scope | Exit

export type Block = (scope: Scope) => Exit | null

export const block = (statements: ReadonlyArray<Statement>): Block => (outer) => {
  let scope = outer
  for (const statement of statements) {
    scope.runtime.budget.spend(1)
    const next = statement(scope)
    if (next instanceof Exit) return next
    scope = next
  }
  return null
}

export const functionBody = (body: Block) => (scope: Scope): Values => body(scope)?.values ?? []

const declareAll = (outer: Scope, count: number, values: Values): Scope => {
  let scope = outer
  for (let at = 0; at < count; at++) scope = declare(scope, values[at])
  return scope
}

export const local = (count: number, values: ReadonlyArray<Expression>): Statement => {
  const evaluateValues = listOf(values)
  return (scope) => declareAll(scope, count, evaluateValues(scope))
}

/** Compiles `local function`. The function's name is in scope in its own body, which allows recursion. */
export const localFunction = (definition: Expression): Statement => (outer) => {
  const scope = declare(outer, undefined)
  scope.value = definition.first(scope)
  return scope
}

/** Compiles an assignment. As in Lua 5.1, multiple targets are assigned from right to left. */
export const assign = (targets: ReadonlyArray<Assignable>, values: ReadonlyArray<Expression>): Statement => {
  const evaluateValues = listOf(values)
  return (scope) => {
    scope.runtime.budget.spend(targets.length)
    const setters = targets.map((resolve) => resolve(scope))
    const assigned = evaluateValues(scope)
    for (let at = setters.length - 1; at >= 0; at--) setters[at]!(assigned[at])
    return scope
  }
}

export const evaluate = ({ first }: Expression): Statement => (scope) => {
  first(scope)
  return scope
}

export const returnValues = (values: ReadonlyArray<Expression>): Statement => {
  const evaluateValues = listOf(values)
  return (scope) => new Exit(evaluateValues(scope))
}

export const breakLoop: Statement = () => breakExit

export const doBlock = (body: Block): Statement => (scope) => body(scope) ?? scope

export const ifElse = (branches: ReadonlyArray<readonly [condition: Expression, Block]>): Statement => (scope) => {
  for (const [condition, body] of branches) {
    scope.runtime.budget.spend(1)
    if (isTruthy(condition.first(scope))) return body(scope) ?? scope
  }
  return scope
}

const loop = (scope: Scope, iterate: () => Exit | null): Scope | Exit => {
  while (true) {
    scope.runtime.budget.spend(1)
    const exit = iterate()
    if (exit !== null) return exit === breakExit ? scope : exit
  }
}

export const whileLoop = (condition: Expression, body: Block): Statement => (scope) =>
  loop(scope, () => isTruthy(condition.first(scope)) ? body(scope) : breakExit)

/** Compiles `repeat`. The parser appends the `until` condition to the body, so that it can use the body's variables. */
export const repeatLoop = (body: Block): Statement => (scope) => loop(scope, () => body(scope))

export const until = (condition: Expression): Statement => (scope) =>
  isTruthy(condition.first(scope)) ? breakExit : scope

export const numericFor = (bounds: ReadonlyArray<Expression>, body: Block): Statement => {
  // Negating twice converts a string to a number, at the usual cost, and raises an error for other types.
  const numbers = bounds.map((bound) => unary("-", unary("-", bound)))
  return (scope) => {
    const [from, to, step = 1] = numbers.map(({ first }) => first(scope)) as [number, number, number?]
    let counter = from - step
    return loop(scope, () => {
      counter += step
      return (step > 0 ? counter <= to : counter >= to) ? body(declare(scope, counter)) : breakExit
    })
  }
}

export const genericFor = (count: number, values: ReadonlyArray<Expression>, body: Block): Statement => {
  const evaluateValues = listOf(values)
  return (scope) => {
    const [iterator, state, initial] = evaluateValues(scope)
    if (typeof iterator !== "function") throw new ScriptError("'for' needs an iterator, such as ipairs(t)")
    let control = initial
    return loop(scope, () => {
      const next = invoke(scope.runtime, iterator, [state, control])
      control = next[0]
      return control === undefined ? breakExit : body(declareAll(scope, count, next))
    })
  }
}
