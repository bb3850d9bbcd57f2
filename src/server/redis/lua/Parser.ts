/**
 * Reads the text of a script as Lua 5.1 and makes it into code. There is no tree between the two.
 */
import * as Code from "./Expressions.ts"
import { Cursor } from "./Cursor.ts"
import * as Flow from "./Statements.ts"

/** The names of the variables that a part of the script sees, the latest one first. */
interface Scope {
  readonly name: string
  readonly outer: Scope | null
}

/** The rest of the arguments, as a variable. */
const dots = "..."

/** How strongly operators bind on their left and right. */
const priorities: Readonly<Record<string, readonly [number, number]>> = {
  or: [1, 1],
  and: [2, 2],
  "<": [3, 3],
  ">": [3, 3],
  "<=": [3, 3],
  ">=": [3, 3],
  "~=": [3, 3],
  "==": [3, 3],
  "..": [5, 4],
  "+": [6, 6],
  "-": [6, 6],
  "*": [7, 7],
  "/": [7, 7],
  "%": [7, 7],
  "^": [10, 9]
}
const unaryPriority = 8

const constants: Readonly<Record<string, boolean | undefined>> = { nil: undefined, true: true, false: false }

type Parsed = readonly [statement: Code.Statement, scope: Scope]

class Parser {
  readonly #text: Cursor

  constructor(source: string) {
    this.#text = new Cursor(source)
  }

  whole(scope: Scope): Code.Block {
    const body = this.#block(scope)
    return this.#text.token.kind === "end" ? body : this.#text.fail("the end expected")
  }

  /** `last` is a statement that sees the variables of the block. */
  #block(start: Scope, last?: (scope: Scope) => Code.Statement): Code.Block {
    return this.#text.nested(() => {
      const statements: Array<Code.Statement> = []
      let scope = start
      while (!this.#text.isAtBlockEnd) {
        if (this.#text.skip(";")) continue
        const [statement, next] = this.#statement(scope)
        statements.push(statement)
        scope = next
      }
      if (last !== undefined) statements.push(last(scope))
      return Code.block(statements)
    })
  }

  #blockUntilEnd(scope: Scope): Code.Block {
    const body = this.#block(scope)
    this.#text.need("end")
    return body
  }

  #statement(scope: Scope): Parsed {
    if (this.#text.skip("local")) return this.#local(scope)
    return [this.#plainStatement(scope), scope]
  }

  #plainStatement(scope: Scope): Code.Statement {
    if (this.#text.skip("if")) return this.#if(scope)
    if (this.#text.skip("for")) return this.#for(scope)
    if (this.#text.skip("do")) return Flow.within(this.#blockUntilEnd(scope))
    if (this.#text.skip("break")) return Flow.leave(null)
    if (this.#text.skip("while")) {
      const condition = this.#expression(scope)
      this.#text.need("do")
      return Flow.whileTrue(condition, this.#blockUntilEnd(scope))
    }
    if (this.#text.skip("repeat")) {
      return Flow.repeatUntil(this.#block(scope, (inner) => {
        this.#text.need("until")
        return Flow.until(this.#expression(inner))
      }))
    }
    if (this.#text.skip("return")) {
      const isBare = this.#text.isAtBlockEnd || this.#text.isNext(";")
      return Flow.leave(isBare ? [] : this.#expressions(scope))
    }
    if (this.#text.skip("function")) {
      const { assign } = this.#variable(scope)
      return Flow.assign([assign], [this.#function(scope)])
    }
    return this.#assignOrCall(scope)
  }

  #local(scope: Scope): Parsed {
    if (this.#text.skip("function")) {
      const own = { name: this.#text.name(), outer: scope }
      return [Flow.localFunction(this.#function(own)), own]
    }
    const names = this.#text.names()
    const values = this.#text.skip("=") ? this.#expressions(scope) : []
    return [Flow.local(names.length, values), names.reduce(within, scope)]
  }

  #if(scope: Scope): Code.Statement {
    const branches: Array<readonly [Code.Expression | null, Code.Block]> = []
    do {
      const condition = this.#expression(scope)
      this.#text.need("then")
      branches.push([condition, this.#block(scope)])
    } while (this.#text.skip("elseif"))
    if (this.#text.skip("else")) branches.push([null, this.#block(scope)])
    this.#text.need("end")
    return Flow.branch(branches)
  }

  #for(scope: Scope): Code.Statement {
    const names = this.#text.names()
    const isNumeric = this.#text.skip("=")
    if (!isNumeric) this.#text.need("in")
    const values = this.#expressions(scope)
    this.#text.need("do")
    const body = this.#blockUntilEnd(names.reduce(within, scope))
    return isNumeric ? Flow.forNumbers(values, body) : Flow.forEach(names.length, values, body)
  }

  #assignOrCall(scope: Scope): Code.Statement {
    const targets = [this.#target(scope)]
    while (this.#text.skip(",")) targets.push(this.#target(scope))
    const [{ expression, isCall }] = targets as [Target]
    if (targets.length === 1 && isCall) return Flow.evaluate(expression)
    this.#text.need("=")
    return Flow.assign(
      targets.map(({ assign }) => assign ?? this.#text.fail("a variable expected")),
      this.#expressions(scope)
    )
  }

  /** A variable, a field or a call. */
  #target(scope: Scope): Target {
    let name = this.#text.token.text
    let target = this.#first(scope)
    while (true) {
      const of = target.expression
      if (this.#text.skip(".")) {
        const field = this.#text.name()
        name += `.${field}`
        target = fieldOf(of, Code.constant(field))
      } else if (this.#text.skip("[")) {
        target = fieldOf(of, this.#expression(scope))
        this.#text.need("]")
      } else if (this.#text.skip(":")) {
        const method = this.#text.name()
        target = { expression: Code.callMethod(of, method, this.#args(scope)), isCall: true }
      } else if (this.#text.isNext("(") || this.#text.isNext("{") || this.#text.token.kind === "text") {
        target = { expression: Code.call(of, name, this.#args(scope)), isCall: true }
      } else return target
    }
  }

  #first(scope: Scope): Target {
    if (this.#text.skip("(")) {
      const { one } = this.#expression(scope)
      this.#text.need(")")
      return { expression: { one } }
    }
    return this.#variable(scope)
  }

  #variable(scope: Scope) {
    const name = this.#text.name()
    const back = backTo(name, scope)
    return back === undefined
      ? { expression: Code.global(name), assign: Code.assignGlobal(name) }
      : { expression: Code.variable(back), assign: Code.assignVariable(back) }
  }

  #args(scope: Scope): ReadonlyArray<Code.Expression> {
    if (!this.#text.skip("(")) return [this.#simple(scope)]
    const args = this.#text.isNext(")") ? [] : this.#expressions(scope)
    this.#text.need(")")
    return args
  }

  #expressions(scope: Scope): ReadonlyArray<Code.Expression> {
    const expressions = [this.#expression(scope)]
    while (this.#text.skip(",")) expressions.push(this.#expression(scope))
    return expressions
  }

  /** Takes operators that bind more strongly than `limit`. */
  #expression(scope: Scope, limit = 0): Code.Expression {
    return this.#text.nested(() => {
      let left = this.#operand(scope)
      while (this.#text.token.kind === "sign") {
        const sign = this.#text.token.text
        const [before, after] = priorities[sign] ?? [0, 0]
        if (before <= limit) break
        this.#text.next()
        left = Code.binary(sign, left, this.#expression(scope, after))
      }
      return left
    })
  }

  #operand(scope: Scope): Code.Expression {
    for (const sign of ["not", "-", "#"]) {
      if (this.#text.skip(sign)) return Code.unary(sign, this.#expression(scope, unaryPriority))
    }
    return this.#simple(scope)
  }

  #simple(scope: Scope): Code.Expression {
    const { kind, text } = this.#text.token
    if (kind === "number" || kind === "text") {
      this.#text.next()
      return Code.constant(kind === "number" ? Number(text) : text)
    }
    if (kind === "sign" && Object.hasOwn(constants, text)) {
      this.#text.next()
      return Code.constant(constants[text])
    }
    if (this.#text.skip(dots)) return Code.rest(backTo(dots, scope) ?? this.#text.fail("no rest of arguments"))
    if (this.#text.skip("function")) return this.#function(scope)
    return this.#text.skip("{") ? this.#table(scope) : this.#target(scope).expression
  }

  #function(scope: Scope): Code.Expression {
    this.#text.need("(")
    const names: Array<string> = []
    while (!this.#text.skip(")")) {
      names.push(this.#text.skip(dots) ? dots : this.#text.name())
      if (!this.#text.isNext(")")) this.#text.need(",")
    }
    const isVariadic = names.at(-1) === dots
    const body = this.#blockUntilEnd(names.reduce(within, scope))
    return Code.closure(names.length - Number(isVariadic), isVariadic, body)
  }

  #table(scope: Scope): Code.Expression {
    const fields: Array<Code.Field> = []
    while (!this.#text.skip("}")) {
      fields.push(this.#field(scope))
      if (!this.#text.skip(",") && !this.#text.skip(";") && !this.#text.isNext("}")) this.#text.fail("'}' expected")
    }
    return Code.table(fields)
  }

  #field(scope: Scope): Code.Field {
    if (this.#text.isAtNamedField) {
      const key = Code.constant(this.#text.name())
      this.#text.need("=")
      return { key, value: this.#expression(scope) }
    }
    if (!this.#text.skip("[")) return { key: null, value: this.#expression(scope) }
    const key = this.#expression(scope)
    this.#text.need("]")
    this.#text.need("=")
    return { key, value: this.#expression(scope) }
  }
}

interface Target {
  readonly expression: Code.Expression
  readonly assign?: Code.Assign
  readonly isCall?: true
}

const fieldOf = (of: Code.Expression, key: Code.Expression): Target => ({
  expression: Code.index(of, key),
  assign: Code.assignField(of, key)
})

const within = (outer: Scope, name: string): Scope => ({ name, outer })

const backTo = (name: string, scope: Scope): number | undefined => {
  let back = 0
  for (let at: Scope | null = scope; at !== null; at = at.outer) {
    if (at.name === name) return back
    back += 1
  }
  return undefined
}

/** The block runs behind one variable without a name. */
export const parse = (source: string): Code.Block => new Parser(source).whole({ name: "", outer: null })
