/**
 * Compiled Lua expressions. Each expression is a closure that takes the variables in scope. It charges the CPU budget
 * before doing any work.
 *
 * Variables form a linked list, innermost first. The parser resolves each name to its distance in that list.
 */
import { stepsFor } from "../CpuBudget.ts"
import { overLimit, unsupported } from "../Errors.ts"
import {
  isTruthy,
  type LuaFunction,
  type Runtime,
  ScriptError,
  Table,
  toNumber,
  toText,
  typeOf,
  type Value,
  type Values
} from "./Values.ts"

/** A linked list of the variables in scope, innermost first. The variable `...` holds several values. */
export interface Scope {
  value: Value | Values
  readonly outer: Scope | null
  readonly runtime: Runtime
}

export interface Expression {
  readonly first: (scope: Scope) => Value
  /** Evaluates all values of a call or of `...`. Lua uses them all only when the expression is last in a list. */
  readonly all?: (scope: Scope) => Values
}

export const declare = (outer: Scope, value: Value | Values): Scope => {
  outer.runtime.budget.spend(1)
  return { value, outer, runtime: outer.runtime }
}

export const constant = (value: Value): Expression => ({ first: () => value })

const lookUp = (scope: Scope, distance: number): Scope => {
  scope.runtime.budget.spend(distance / 32)
  let found = scope
  for (let left = distance; left > 0; left--) found = found.outer!
  return found
}

export const variable = (distance: number): Expression => ({ first: (scope) => lookUp(scope, distance).value as Value })

const multiple = (all: (scope: Scope) => Values): Expression => ({ first: (scope) => all(scope)[0], all })

export const varargs = (distance: number): Expression => multiple((scope) => lookUp(scope, distance).value as Values)

export const global = (name: string): Expression => ({ first: ({ runtime }) => runtime.global(name) })

export const listOf = (expressions: ReadonlyArray<Expression>): (scope: Scope) => Values => {
  const rest = expressions.at(-1)?.all
  const fixed = rest === undefined ? expressions : expressions.slice(0, -1)
  return (scope) => {
    const { budget } = scope.runtime
    budget.spend(fixed.length / 2)
    const values = fixed.map(({ first }) => first(scope))
    if (rest === undefined) return values
    const more = rest(scope)
    budget.spend(more.length / 2)
    return values.concat(more)
  }
}

/** The CPU cost of using a value. Comparing, hashing, converting or copying a string is linear in its length. */
const costOf = (value: Value): number => typeof value === "string" ? stepsFor(value) : 0.5

export const index = (target: Expression, key: Expression): Expression => ({
  first: (scope) => getField(scope.runtime, target.first(scope), key.first(scope))
})

const getField = (runtime: Runtime, target: Value, key: Value): Value => {
  runtime.budget.spend(costOf(key))
  const table = typeof target === "string" ? runtime.global("string") : target
  if (table instanceof Table) return table.get(key)
  throw new ScriptError(`attempt to index a ${typeOf(target)} value`)
}

/** Compiles a function call. `name` is the callee's source text, for error messages. */
export const call = (callee: Expression, name: string, args: ReadonlyArray<Expression>): Expression => {
  const evaluateArgs = listOf(args)
  // The `redis` table differs between versions, and scripts probe it, so a missing function is nil until it is called.
  const isRedisFunction = name.startsWith("redis.")
  return multiple((scope) => {
    const called = callee.first(scope)
    if (called === undefined && isRedisFunction) throw unsupported(`the Lua function ${name}`)
    return invoke(scope.runtime, called, evaluateArgs(scope))
  })
}

export const callMethod = (target: Expression, name: string, args: ReadonlyArray<Expression>): Expression => {
  const evaluateArgs = listOf(args)
  return multiple((scope) => {
    const self = target.first(scope)
    const method = getField(scope.runtime, self, name)
    return invoke(scope.runtime, method, [self, ...evaluateArgs(scope)])
  })
}

const callDepthMax = 100

export const tooDeep = overLimit(`${callDepthMax} levels of nesting in a script`)

/** Calls a Lua function. The CPU charge grows with argument size, which covers all linear-time library functions. */
export const invoke = (runtime: Runtime, callee: Value, args: Values): Values => {
  runtime.budget.spend(args.reduce<number>((steps, arg) => steps + costOf(arg), 2))
  if (typeof callee !== "function") throw new ScriptError(`attempt to call a ${typeOf(callee)} value`)
  if (runtime.depth === callDepthMax) throw tooDeep
  runtime.depth += 1
  try {
    return callee(args, runtime)
  } finally {
    runtime.depth -= 1
  }
}

export const closure = (parameterCount: number, isVariadic: boolean, body: (scope: Scope) => Values): Expression => ({
  first: (outer): LuaFunction => (args) => {
    let scope = outer
    for (let at = 0; at < parameterCount; at++) scope = declare(scope, args[at])
    return body(isVariadic ? declare(scope, args.slice(parameterCount)) : scope)
  }
})

type Operator = (left: Value, right: Value) => Value

const comparison = (compare: <A extends number | string>(left: A, right: A) => boolean): Operator => (left, right) => {
  if (typeof left === "number" && typeof right === "number") return compare(left, right)
  if (typeof left === "string" && typeof right === "string") return compare(left, right)
  throw new ScriptError(`attempt to compare ${typeOf(left)} with ${typeOf(right)}`)
}

const operand = (value: Value): number => {
  const number = toNumber(value)
  if (number === undefined) throw new ScriptError(`attempt to perform arithmetic on a ${typeOf(value)} value`)
  return number
}

const arithmetic = (calculate: (left: number, right: number) => number): Operator => (left, right) =>
  calculate(operand(left), operand(right))

const concatOperand = (value: Value): string => {
  if (typeof value === "string" || typeof value === "number") return toText(value)
  throw new ScriptError(`attempt to concatenate a ${typeOf(value)} value`)
}

/** Exponentiation as in C's `pow`, which returns 1 for a base of 1 or -1 where JavaScript returns NaN. */
const power = (base: number, exponent: number): number =>
  base === 1 || (base === -1 && Math.abs(exponent) === Infinity) ? 1 : base ** exponent

const operators: Readonly<Record<string, Operator>> = {
  "==": (left, right) => left === right,
  "~=": (left, right) => left !== right,
  "<": comparison((left, right) => left < right),
  "<=": comparison((left, right) => left <= right),
  ">": comparison((left, right) => left > right),
  ">=": comparison((left, right) => left >= right),
  "+": arithmetic((left, right) => left + right),
  "-": arithmetic((left, right) => left - right),
  "*": arithmetic((left, right) => left * right),
  "/": arithmetic((left, right) => left / right),
  "%": arithmetic((left, right) => left - Math.floor(left / right) * right),
  "^": arithmetic(power),
  "..": (left, right) => concatOperand(left) + concatOperand(right)
}

/** The CPU cost of formatting a number, which takes several times as long as arithmetic. */
export const formatSteps = 10

export const binary = (symbol: string, left: Expression, right: Expression): Expression => {
  const operate = operators[symbol]
  if (operate === undefined) return shortCircuit(symbol === "or", left, right)
  const steps = symbol === ".." ? formatSteps : 0
  return {
    first: (scope) => {
      scope.runtime.budget.spend(1)
      const [a, b] = [left.first(scope), right.first(scope)]
      scope.runtime.budget.spend(costOf(a) + costOf(b) + (typeof a === "number" || typeof b === "number" ? steps : 0))
      return operate(a, b)
    }
  }
}

const shortCircuit = (stopsAt: boolean, left: Expression, right: Expression): Expression => ({
  first: (scope) => {
    scope.runtime.budget.spend(1)
    const value = left.first(scope)
    return isTruthy(value) === stopsAt ? value : right.first(scope)
  }
})

export const unary = (symbol: string, target: Expression): Expression => ({
  first: (scope) => {
    const { budget } = scope.runtime
    const value = target.first(scope)
    budget.spend(symbol === "-" ? costOf(value) : 1)
    if (symbol === "not") return !isTruthy(value)
    if (symbol === "-") return -operand(value)
    if (typeof value === "string") return value.length
    if (value instanceof Table) return value.length(budget)
    throw new ScriptError(`attempt to get length of a ${typeOf(value)} value`)
  }
})

export interface Field {
  /** The key of a table constructor field, or null for a positional field. */
  readonly key: Expression | null
  readonly value: Expression
}

/** Compiles a table constructor. Fields are evaluated in order. As in Lua, positional fields override keyed ones. */
export const table = (fields: ReadonlyArray<Field>): Expression => ({
  first: (scope) => {
    const { budget } = scope.runtime
    budget.spend(4 + fields.length)
    const made = new Table()
    let items: Array<Value> = []
    for (const [at, { key, value }] of fields.entries()) {
      if (key !== null) setField(scope, made, key.first(scope), value.first(scope))
      else if (at === fields.length - 1 && value.all !== undefined) items = items.concat(value.all(scope))
      else items.push(value.first(scope))
    }
    budget.spend(items.length)
    items.forEach((item, at) => made.set(at + 1, item))
    return made
  }
})

const setField = ({ runtime }: Scope, target: Value, key: Value, value: Value): void => {
  runtime.budget.spend(1 + costOf(key))
  if (!(target instanceof Table)) throw new ScriptError(`attempt to index a ${typeOf(target)} value`)
  target.set(key, value)
}

/** Resolves the target of an assignment before the values are evaluated, and returns its setter. */
export type Assignable = (scope: Scope) => (value: Value) => void

export const assignVariable = (distance: number): Assignable => (scope) => {
  const found = lookUp(scope, distance)
  return (value) => void (found.value = value)
}

export const assignGlobal = (name: string): Assignable => () => () => {
  throw new ScriptError(`Attempt to modify a readonly table: write 'local ${name}'`)
}

export const assignField = (target: Expression, key: Expression): Assignable => (scope) => {
  const [table, field] = [target.first(scope), key.first(scope)]
  return (value) => setField(scope, table, field, value)
}
