/**
 * Splits a script into tokens, and gives the parser a cursor over them.
 */
import { printable } from "../Errors.ts"
import { ScriptError, toNumber } from "./Values.ts"

interface Token {
  /** The token type. Keywords have the type `symbol`. */
  readonly kind: "name" | "symbol" | "number" | "string" | "eof"
  readonly text: string
  readonly line: number
}

const keywords = new Set(
  "and break do else elseif end false for function if in local nil not or repeat return then true until while"
    .split(" ")
)

const ignored = /[\t-\r ]+|--(?!\[=*\[)[^\r\n]*/y
const longBracket = /(--)?\[(=*)\[/y
const patterns: ReadonlyArray<readonly [Token["kind"], RegExp]> = [
  ["name", /[A-Za-z_]\w*/y],
  // Like Lua, this takes all adjacent characters, and the conversion decides whether they are a number.
  ["number", /\.?\d[\d.]*(?:[eE][+-]?)?\w*/y],
  ["string", /"(?:[^"\\\r\n]|\\[^])*"|'(?:[^'\\\r\n]|\\[^])*'/y],
  ["symbol", /\.\.\.|\.\.|[=~<>]=|[-+*/%^#<>=(){}[\];:,.]/y]
]

const tokenize = (source: string): ReadonlyArray<Token> => {
  const tokens: Array<Token> = []
  let line = 1
  for (let at = 0; at < source.length;) {
    const { end, kind, text } = scan(source, at, line)
    if (kind !== null) tokens.push({ kind, text, line })
    for (; at < end; at++) if (source[at] === "\n") line += 1
  }
  return [...tokens, { kind: "eof", text: "<eof>", line }]
}

interface Scanned {
  /** The token type, or null for whitespace and comments. */
  readonly kind: Token["kind"] | null
  readonly text: string
  readonly end: number
}

const matchAt = (pattern: RegExp, source: string, at: number): RegExpExecArray | null => {
  pattern.lastIndex = at
  return pattern.exec(source)
}

const scan = (source: string, at: number, line: number): Scanned => {
  if (matchAt(ignored, source, at) !== null) return { kind: null, text: "", end: ignored.lastIndex }
  const long = matchAt(longBracket, source, at)
  if (long !== null) {
    const [start, closing] = [longBracket.lastIndex, `]${long[2]}]`]
    const close = source.indexOf(closing, start)
    if (close < 0) throw new ScriptError(`line ${line}: unfinished long string or comment`)
    const text = source.slice(start, close).replaceAll(/\r\n|\n\r|\r/g, "\n").replace(/^\n/, "")
    return { kind: long[1] === undefined ? "string" : null, text, end: close + closing.length }
  }
  for (const [kind, pattern] of patterns) {
    const text = matchAt(pattern, source, at)?.[0]
    if (text === undefined) continue
    if (kind === "number" && toNumber(text) === undefined) throw new ScriptError(`line ${line}: malformed number`)
    const end = at + text.length
    return { kind: keywords.has(text) ? "symbol" : kind, text: kind === "string" ? unquote(text, line) : text, end }
  }
  throw new ScriptError(`line ${line}: unexpected symbol near '${printable(source[at]!)}'`)
}

const escapes: Readonly<Record<string, string>> = { a: "\x07", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" }

const unquote = (quoted: string, line: number): string =>
  quoted.slice(1, -1).replaceAll(/\\(?:(\d{1,3})|([^]))/g, (_, code: string | undefined, letter: string) => {
    if (code === undefined) return escapes[letter] ?? letter
    if (Number(code) > 255) throw new ScriptError(`line ${line}: escape sequence too large`)
    return String.fromCharCode(Number(code))
  })

const blockEnds = new Set(["end", "else", "elseif", "until"])

export class Lexer {
  readonly #tokens: ReadonlyArray<Token>
  #at = 0

  constructor(source: string) {
    this.#tokens = tokenize(source)
  }

  get token(): Token {
    return this.#tokens[this.#at] ?? this.#tokens.at(-1)!
  }

  get isAtBlockEnd(): boolean {
    const { kind, text } = this.token
    return kind === "eof" || (kind === "symbol" && blockEnds.has(text))
  }

  /** Whether the next two tokens are a name and `=`, as in a named table field. */
  get isAtNamedField(): boolean {
    const next = this.#tokens[this.#at + 1]
    return this.token.kind === "name" && next?.kind === "symbol" && next.text === "="
  }

  next(): Token {
    const { token } = this
    this.#at += 1
    return token
  }

  isAt(symbol: string): boolean {
    return this.token.kind === "symbol" && this.token.text === symbol
  }

  accept(symbol: string): boolean {
    const isThere = this.isAt(symbol)
    if (isThere) this.#at += 1
    return isThere
  }

  expect(symbol: string): void {
    if (!this.accept(symbol)) this.fail(`'${symbol}' expected`)
  }

  name(): string {
    return this.token.kind === "name" ? this.next().text : this.fail("name expected")
  }

  names(): ReadonlyArray<string> {
    const names = [this.name()]
    while (this.accept(",")) names.push(this.name())
    return names
  }

  fail(problem: string): never {
    const { line, text } = this.token
    throw new ScriptError(`line ${line}: ${problem} near '${printable(text)}'`)
  }
}
