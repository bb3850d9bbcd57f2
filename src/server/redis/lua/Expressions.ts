/**
 * What the parts of a script do. Each expression and statement is a function of the variables that it sees.
 *
 * Variables are a linked list, the latest one first. The parser knows how far back each one is.
 */
import {
  type Callable,
  isTrue,
  numberIn,
  ScriptError,
  Table,
  textOf,
  typeOf,
  type Value,
  type Values
} from "./Values.ts"

/** What all parts of one run share. */
export interface Run {
  /** Counts work, and ends the script when it has done too much. */
  readonly spend: (steps: number) => void
  /** Makes a call of a function, and ends the script when too many are under way inside each other. */
  readonly inside: <A>(call: () => A) => A
  readonly globals: ReadonlyMap<string, Value>
}

/** One variable, and those before it. */
export interface Variable {
  value: Value | Values
  readonly outer: Variable | null
  readonly run: Run
}

export interface Expression {
  readonly one: (here: Variable) => Value
  /** All values, for a call or `...` at the end of a list. */
  readonly all?: (here: Variable) => Values
}

/** How a block was left before its end. Without values it was a `break`. */
export class Left {
  readonly values: Values | null

  constructor(values: Values | null) {
    this.values = values
  }
}

/** Returns the variables that the next statement sees, or how the block was left. */
export type Statement = (here: Variable) => Variable | Left

export type Block = (here: Variable) => Left | null

export const declare = (outer: Variable, value: Value | Values): Variable => ({ value, outer, run: outer.run })

export const block = (statements: ReadonlyArray<Statement>): Block => (start) => {
  let here = start
  for (const statement of statements) {
    here.run.spend(1)
    const next = statement(here)
    if (next instanceof Left) return next
    here = next
  }
  return null
}

export const constant = (value: Value): Expression => ({ one: () => value })

const backBy = (here: Variable, count: number): Variable => {
  let found: Variable | null = here
  for (let left = count; left > 0 && found !== null; left--) found = found.outer
  if (found === null) throw new Error("broken invariant: the parser knows where each variable is")
  return found
}

export const variable = (back: number): Expression => ({ one: (here) => backBy(here, back).value as Value })

export const rest = (back: number): Expression => {
  const all = (here: Variable) => backBy(here, back).value as Values
  return { one: (here) => all(here)[0], all }
}

export const global = (name: string): Expression => ({
  one: ({ run }) => {
    if (!run.globals.has(name)) throw new ScriptError(`scripts have no \`${name}\` here`)
    return run.globals.get(name)
  }
})

export const listOf = (expressions: ReadonlyArray<Expression>) => (here: Variable): Values => {
  const last = expressions.at(-1)
  return last?.all === undefined
    ? expressions.map(({ one }) => one(here))
    : [...expressions.slice(0, -1).map(({ one }) => one(here)), ...last.all(here)]
}

export const index = (of: Expression, key: Expression): Expression => ({
  one: (here) => fieldOf(here, of.one(here), key.one(here))
})

const fieldOf = ({ run }: Variable, of: Value, key: Value): Value => {
  run.spend(1)
  if (of instanceof Table) return of.get(key)
  const texts = run.globals.get("string")
  if (typeof of === "string" && texts instanceof Table) return texts.get(key)
  throw new ScriptError(`attempt to index a ${typeOf(of)} value`)
}

const isLibrary = ({ globals }: Run, table: Table): boolean =>
  ["redis", "string", "table", "math"].some((name) => globals.get(name) === table)

/** `name` is what the script calls it. */
export const call = (called: Expression, name: string, args: ReadonlyArray<Expression>): Expression => {
  const listed = listOf(args)
  return several((here) => callValue(here, called.one(here), name, listed(here)))
}

export const callMethod = (of: Expression, name: string, args: ReadonlyArray<Expression>): Expression => {
  const listed = listOf(args)
  return several((here) => {
    const self = of.one(here)
    return callValue(here, fieldOf(here, self, name), name, [self, ...listed(here)])
  })
}

const several = (all: (here: Variable) => Values): Expression => ({ one: (here) => all(here)[0], all })

const callValue = ({ run }: Variable, called: Value, name: string, args: Values): Values => {
  run.spend(1 + args.length)
  if (typeof called !== "function") throw new ScriptError(`scripts have no function \`${name}\` here`)
  return run.inside(() => called(args))
}

/** A function with so many parameters, whose block sees them and then, if it is variadic, the rest. */
export const closure = (parameters: number, isVariadic: boolean, body: Block): Expression => ({
  one: (defined) => {
    const called: Callable = (args) => {
      let here = defined
      for (let at = 0; at < parameters; at++) here = declare(here, args[at])
      if (isVariadic) here = declare(here, args.slice(parameters))
      return body(here)?.values ?? []
    }
    return called
  }
})

const compared = (left: Value, right: Value, holds: (order: number) => boolean): boolean => {
  if (typeof left === "number" && typeof right === "number") return holds(left - right)
  if (typeof left === "string" && typeof right === "string") return holds(left < right ? -1 : Number(left > right))
  throw new ScriptError(`attempt to compare ${typeOf(left)} with ${typeOf(right)}`)
}

const numeric = (calculate: (left: number, right: number) => number) => (left: Value, right: Value): Value => {
  const [one, other] = [numberIn(left), numberIn(right)]
  if (one !== undefined && other !== undefined) return calculate(one, other)
  throw new ScriptError(`attempt to perform arithmetic on a ${typeOf(one === undefined ? left : right)} value`)
}

const joined = (left: Value, right: Value): Value => {
  for (const value of [left, right]) {
    if (typeof value === "string" || typeof value === "number") continue
    throw new ScriptError(`attempt to concatenate a ${typeOf(value)} value`)
  }
  return textOf(left) + textOf(right)
}

const operators: Readonly<Record<string, (left: Value, right: Value) => Value>> = {
  "==": (left, right) => left === right,
  "~=": (left, right) => left !== right,
  "<": (left, right) => compared(left, right, (order) => order < 0),
  "<=": (left, right) => compared(left, right, (order) => order <= 0),
  ">": (left, right) => compared(left, right, (order) => order > 0),
  ">=": (left, right) => compared(left, right, (order) => order >= 0),
  "+": numeric((left, right) => left + right),
  "-": numeric((left, right) => left - right),
  "*": numeric((left, right) => left * right),
  "/": numeric((left, right) => left / right),
  "%": numeric((left, right) => left - Math.floor(left / right) * right),
  "^": numeric((left, right) => left ** right),
  "..": joined
}

export const binary = (sign: string, left: Expression, right: Expression): Expression => {
  if (sign === "and") return { one: (here) => chosen(left.one(here), false, () => right.one(here)) }
  if (sign === "or") return { one: (here) => chosen(left.one(here), true, () => right.one(here)) }
  const operate = operators[sign]
  if (operate === undefined) throw new Error(`broken invariant: ${sign} is no operator`)
  return {
    one: (here) => {
      const value = operate(left.one(here), right.one(here))
      here.run.spend(typeof value === "string" ? costOf(value) : 1)
      return value
    }
  }
}

/** A script may make texts as long as it has steps for them. */
export const costOf = (text: string): number => 1 + text.length / 16

const chosen = (value: Value, keepsTrue: boolean, other: () => Value): Value =>
  isTrue(value) === keepsTrue ? value : other()

export const unary = (sign: string, of: Expression): Expression => ({
  one: (here) => {
    const value = of.one(here)
    if (sign === "not") return !isTrue(value)
    if (sign === "-") return numeric((zero, number) => zero - number)(0, value)
    if (typeof value === "string" || value instanceof Table) return value.length
    throw new ScriptError(`attempt to get length of a ${typeOf(value)} value`)
  }
})

export interface Field {
  /** Null for the next place in the list. */
  readonly key: Expression | null
  readonly value: Expression
}

export const table = (fields: ReadonlyArray<Field>): Expression => {
  const listed = listOf(fields.flatMap(({ key, value }) => key === null ? [value] : []))
  return {
    one: (here) => {
      const values = listed(here)
      here.run.spend(fields.length + values.length)
      const made = Table.of(values)
      for (const { key, value } of fields) if (key !== null) made.set(key.one(here), value.one(here))
      return made
    }
  }
}

/** Finds the place first: the values may change what it is found by. */
export type Assign = (here: Variable) => (value: Value) => void

export const assignVariable = (back: number): Assign => (here) => {
  const variable = backBy(here, back)
  return (value) => void (variable.value = value)
}

export const assignGlobal = (name: string): Assign => () => {
  throw new ScriptError(`scripts may set no global variable: write \`local ${name}\``)
}

export const assignField = (of: Expression, key: Expression): Assign => (here) => {
  const [changed, place] = [of.one(here), key.one(here)]
  if (!(changed instanceof Table)) throw new ScriptError(`attempt to index a ${typeOf(changed)} value`)
  if (isLibrary(here.run, changed)) throw new ScriptError("scripts may not change what they are given")
  return (value) => changed.set(place, value)
}
