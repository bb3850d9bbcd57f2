/**
 * A recursive-descent parser for Lua 5.1. It compiles directly to closures, without a syntax tree.
 */
import { overLimit, unsupported } from "../Errors.ts"
import type { Assignable, Expression, Field } from "./Expressions.ts"
import * as Expressions from "./Expressions.ts"
import { Lexer } from "./Lexer.ts"
import type { Block, Statement } from "./Statements.ts"
import * as Statements from "./Statements.ts"
import { toNumber, type Value } from "./Values.ts"

/** The variable names in scope, innermost first. This list mirrors the run-time list of variables. */
interface Names {
  readonly name: string
  readonly outer: Names | null
  readonly count: number
}

const varargs = "..."

/** The left and right binding power of each binary operator. */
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

const nestingMax = 100

/** The maximum number of local variables in scope. Standard Lua allows 200 per function. */
const variablesMax = 400

/** A parsed variable, field access or function call. */
interface Suffixed {
  readonly expression: Expression
  readonly assignable?: Assignable
  readonly isCall?: true
}

class Parser {
  readonly #lexer: Lexer
  #nesting = 0
  /** Whether `...` and `break` are allowed at the current position. */
  #context = { isVariadic: true, isInLoop: false }

  constructor(source: string) {
    this.#lexer = new Lexer(source)
  }

  chunk(): Block {
    const body = this.#block({ name: varargs, outer: null, count: 0 })
    return this.#lexer.token.kind === "eof" ? body : this.#lexer.fail("'<eof>' expected")
  }

  #nested<A>(parse: () => A, context = this.#context): A {
    if (this.#nesting === nestingMax) throw Expressions.tooDeep
    const outer = this.#context
    this.#nesting += 1
    this.#context = context
    const parsed = parse()
    this.#nesting -= 1
    this.#context = outer
    return parsed
  }

  /** Parses a block. `trailer` parses one extra statement, such as `until`, that can use the block's variables. */
  #block(outer: Names, context = this.#context, trailer?: (names: Names) => Statement): Block {
    return this.#nested(() => {
      const statements: Array<Statement> = []
      let names = outer
      let isOver = false
      while (!isOver && !this.#lexer.isAtBlockEnd) {
        isOver = this.#lexer.isAt("return") || this.#lexer.isAt("break")
        const [statement, next] = this.#lexer.accept("local") ? this.#local(names) : [this.#statement(names), names]
        statements.push(statement)
        names = next
        this.#lexer.accept(";")
      }
      if (trailer !== undefined) statements.push(trailer(names))
      return Statements.block(statements)
    }, context)
  }

  #blockToEnd(names: Names, context = this.#context): Block {
    const body = this.#block(names, context)
    this.#lexer.expect("end")
    return body
  }

  #loopBody(names: Names): Block {
    this.#lexer.expect("do")
    return this.#blockToEnd(names, { ...this.#context, isInLoop: true })
  }

  #statement(names: Names): Statement {
    const lexer = this.#lexer
    if (lexer.accept("if")) return this.#if(names)
    if (lexer.accept("for")) return this.#for(names)
    if (lexer.accept("do")) return Statements.doBlock(this.#blockToEnd(names))
    if (lexer.accept("break")) return this.#context.isInLoop ? Statements.breakLoop : lexer.fail("no loop to break")
    if (lexer.accept("while")) return Statements.whileLoop(this.#expression(names), this.#loopBody(names))
    if (lexer.accept("repeat")) {
      return Statements.repeatLoop(this.#block(names, { ...this.#context, isInLoop: true }, (inner) => {
        lexer.expect("until")
        return Statements.until(this.#expression(inner))
      }))
    }
    if (lexer.accept("return")) {
      return Statements.returnValues(lexer.isAtBlockEnd || lexer.isAt(";") ? [] : this.#expressions(names))
    }
    if (lexer.accept("function")) {
      const { assignable } = this.#variable(names)
      if (lexer.isAt(".") || lexer.isAt(":")) throw unsupported("'function a.b()'", "Write 'a.b = function()'.")
      return Statements.assign([assignable], [this.#function(names)])
    }
    return this.#assignmentOrCall(names)
  }

  #local(names: Names): readonly [Statement, Names] {
    if (this.#lexer.accept("function")) {
      const inner = withName(names, this.#lexer.name())
      return [Statements.localFunction(this.#function(inner)), inner]
    }
    const declared = this.#lexer.names()
    const values = this.#lexer.accept("=") ? this.#expressions(names) : []
    return [Statements.local(declared.length, values), declared.reduce(withName, names)]
  }

  #if(names: Names): Statement {
    const branches: Array<readonly [Expression, Block]> = []
    do {
      const condition = this.#expression(names)
      this.#lexer.expect("then")
      branches.push([condition, this.#block(names)])
    } while (this.#lexer.accept("elseif"))
    if (this.#lexer.accept("else")) branches.push([Expressions.constant(true), this.#block(names)])
    this.#lexer.expect("end")
    return Statements.ifElse(branches)
  }

  #for(names: Names): Statement {
    const declared = this.#lexer.names()
    const isNumeric = declared.length === 1 && this.#lexer.accept("=")
    if (!isNumeric) this.#lexer.expect("in")
    const values = this.#expressions(names)
    if (isNumeric && values.length !== 2 && values.length !== 3) this.#lexer.fail("'for' needs two or three numbers")
    const body = this.#loopBody(declared.reduce(withName, names))
    return isNumeric ? Statements.numericFor(values, body) : Statements.genericFor(declared.length, values, body)
  }

  #assignmentOrCall(names: Names): Statement {
    const first = this.#suffixed(names)
    if (first.isCall) return Statements.evaluate(first.expression)
    const targets = [first]
    while (this.#lexer.accept(",")) targets.push(this.#suffixed(names))
    this.#lexer.expect("=")
    const assignables = targets.map(({ assignable }) => assignable ?? this.#lexer.fail("variable expected"))
    return Statements.assign(assignables, this.#expressions(names))
  }

  #suffixed(names: Names): Suffixed {
    const lexer = this.#lexer
    let path = lexer.token.text
    let parsed = this.#primary(names)
    while (true) {
      const target = parsed.expression
      if (lexer.accept(".")) {
        const field = lexer.name()
        path = `${path}.${field}`.slice(0, 64)
        parsed = fieldOf(target, Expressions.constant(field))
      } else if (lexer.accept("[")) {
        parsed = fieldOf(target, this.#expression(names))
        lexer.expect("]")
      } else if (lexer.accept(":")) {
        parsed = { expression: Expressions.callMethod(target, lexer.name(), this.#args(names)), isCall: true }
      } else if (this.#isAtArgs) {
        parsed = { expression: Expressions.call(target, path, this.#args(names)), isCall: true }
        path = ""
      } else return parsed
    }
  }

  get #isAtArgs(): boolean {
    return this.#lexer.isAt("(") || this.#lexer.isAt("{") || this.#lexer.token.kind === "string"
  }

  #primary(names: Names): Suffixed {
    if (!this.#lexer.accept("(")) return this.#variable(names)
    // Parentheses keep only the first value.
    const { first } = this.#expression(names)
    this.#lexer.expect(")")
    return { expression: { first } }
  }

  #variable(names: Names): Required<Omit<Suffixed, "isCall">> {
    const name = this.#lexer.name()
    const distance = distanceTo(name, names)
    return distance === undefined
      ? { expression: Expressions.global(name), assignable: Expressions.assignGlobal(name) }
      : { expression: Expressions.variable(distance), assignable: Expressions.assignVariable(distance) }
  }

  #args(names: Names): ReadonlyArray<Expression> {
    if (!this.#isAtArgs) this.#lexer.fail("function arguments expected")
    if (!this.#lexer.accept("(")) return [this.#simple(names)]
    const args = this.#lexer.isAt(")") ? [] : this.#expressions(names)
    this.#lexer.expect(")")
    return args
  }

  #expressions(names: Names): ReadonlyArray<Expression> {
    const expressions = [this.#expression(names)]
    while (this.#lexer.accept(",")) expressions.push(this.#expression(names))
    return expressions
  }

  /** Parses an expression, consuming only the operators whose precedence is higher than `limit`. */
  #expression(names: Names, limit = 0): Expression {
    return this.#nested(() => {
      let left = this.#operand(names)
      while (this.#lexer.token.kind === "symbol") {
        const symbol = this.#lexer.token.text
        const [leftPriority, rightPriority] = priorities[symbol] ?? [0, 0]
        if (leftPriority <= limit) break
        this.#lexer.next()
        left = Expressions.binary(symbol, left, this.#expression(names, rightPriority))
      }
      return left
    })
  }

  #operand(names: Names): Expression {
    for (const symbol of ["not", "-", "#"]) {
      if (this.#lexer.accept(symbol)) return Expressions.unary(symbol, this.#expression(names, unaryPriority))
    }
    return this.#simple(names)
  }

  #simple(names: Names): Expression {
    const lexer = this.#lexer
    const { kind, text } = lexer.token
    if (kind === "number") return Expressions.constant(toNumber(lexer.next().text))
    if (kind === "string") return Expressions.constant(lexer.next().text)
    if (kind === "symbol" && Object.hasOwn(constants, text)) return Expressions.constant(constants[lexer.next().text])
    if (lexer.accept(varargs)) {
      if (!this.#context.isVariadic) lexer.fail("cannot use '...' outside a vararg function")
      return Expressions.varargs(distanceTo(varargs, names)!)
    }
    if (lexer.accept("function")) return this.#function(names)
    return lexer.accept("{") ? this.#table(names) : this.#suffixed(names).expression
  }

  #function(names: Names): Expression {
    const lexer = this.#lexer
    const parameters: Array<string> = []
    lexer.expect("(")
    if (!lexer.isAt(")")) {
      do parameters.push(lexer.accept(varargs) ? varargs : lexer.name())
      while (parameters.at(-1) !== varargs && lexer.accept(","))
    }
    lexer.expect(")")
    const isVariadic = parameters.at(-1) === varargs
    const body = this.#blockToEnd(parameters.reduce(withName, names), { isVariadic, isInLoop: false })
    return Expressions.closure(parameters.length - Number(isVariadic), isVariadic, Statements.functionBody(body))
  }

  #table(names: Names): Expression {
    const fields: Array<Field> = []
    while (!this.#lexer.isAt("}")) {
      fields.push(this.#field(names))
      if (!this.#lexer.accept(",") && !this.#lexer.accept(";")) break
    }
    this.#lexer.expect("}")
    return Expressions.table(fields)
  }

  #field(names: Names): Field {
    let key: Expression | null = null
    if (this.#lexer.isAtNamedField) key = Expressions.constant(this.#lexer.name())
    else if (this.#lexer.accept("[")) {
      key = this.#expression(names)
      this.#lexer.expect("]")
    }
    if (key !== null) this.#lexer.expect("=")
    return { key, value: this.#expression(names) }
  }
}

const fieldOf = (target: Expression, key: Expression): Suffixed => ({
  expression: Expressions.index(target, key),
  assignable: Expressions.assignField(target, key)
})

const withName = (outer: Names, name: string): Names => {
  if (outer.count === variablesMax) throw overLimit(`${variablesMax} local variables in scope in a script`)
  return { name, outer, count: outer.count + 1 }
}

const distanceTo = (name: string, names: Names): number | undefined => {
  for (let found: Names | null = names; found !== null; found = found.outer) {
    if (found.name === name) return names.count - found.count
  }
  return undefined
}

/** Compiles a script into a function whose scope must hold only `...`. Throws a `ScriptError` or a `Rejection`. */
export const parse = (source: string): (scope: Expressions.Scope) => Value => {
  const body = Statements.functionBody(new Parser(source).chunk())
  return (scope) => body(scope)[0]
}
