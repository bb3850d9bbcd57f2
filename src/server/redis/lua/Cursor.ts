/**
 * The place in a script up to which the parser has read.
 */
import { type Token, tokensOf } from "./Lexer.ts"
import { ScriptError } from "./Values.ts"

const blockEnds = new Set(["end", "else", "elseif", "until"])

/** Deeper ones could use up the stack. */
const depthMax = 100

export class Cursor {
  readonly #tokens: ReadonlyArray<Token>
  #at = 0
  #depth = 0

  constructor(source: string) {
    this.#tokens = tokensOf(source)
  }

  /** The last token is the end, and nothing goes on behind it. */
  get token(): Token {
    return this.#tokens[this.#at] ?? this.#tokens.at(-1)!
  }

  get isAtBlockEnd(): boolean {
    const { kind, text } = this.token
    return kind === "end" || (kind === "sign" && blockEnds.has(text))
  }

  /** Whether a name stands here with an equals sign behind it. */
  get isAtNamedField(): boolean {
    const next = this.#tokens[this.#at + 1]
    return this.token.kind === "name" && next?.kind === "sign" && next.text === "="
  }

  next(): Token {
    const { token } = this
    this.#at += 1
    return token
  }

  isNext(sign: string): boolean {
    return this.token.kind === "sign" && this.token.text === sign
  }

  skip(sign: string): boolean {
    const isThere = this.isNext(sign)
    if (isThere) this.#at += 1
    return isThere
  }

  need(sign: string): void {
    if (!this.skip(sign)) this.fail(`'${sign}' expected`)
  }

  name(): string {
    return this.token.kind === "name" ? this.next().text : this.fail("a name expected")
  }

  names(): ReadonlyArray<string> {
    const names = [this.name()]
    while (this.skip(",")) names.push(this.name())
    return names
  }

  fail(what: string): never {
    const { line, text } = this.token
    throw new ScriptError(`line ${line}: ${what} near '${text}'`)
  }

  nested<A>(parse: () => A): A {
    this.#depth += 1
    if (this.#depth > depthMax) this.fail("the script is nested too deeply")
    const parsed = parse()
    this.#depth -= 1
    return parsed
  }
}
