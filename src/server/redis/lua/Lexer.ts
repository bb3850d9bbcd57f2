/**
 * Splits the text of a script into its words, signs, numbers and texts.
 */
import { ScriptError } from "./Values.ts"

export interface Token {
  readonly kind: "name" | "sign" | "number" | "text" | "end"
  /** A keyword is a sign. */
  readonly text: string
  readonly line: number
}

const keywords = new Set(
  ("and break do else elseif end false for function if in local nil not or repeat return then true until while")
    .split(" ")
)

const space = /(?:\s+|--\[(=*)\[[^]*?\]\1\]|--(?!\[=*\[)[^\n]*)+/y
const parts: ReadonlyArray<readonly [Token["kind"], RegExp]> = [
  ["name", /[A-Za-z_]\w*/y],
  ["number", /0[xX][0-9a-fA-F]+|(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?/y],
  ["text", /"(?:[^"\\\n]|\\[^])*"|'(?:[^'\\\n]|\\[^])*'|\[(=*)\[[^]*?\]\1\]/y],
  ["sign", /\.\.\.|\.\.|[=~<>]=|[-+*/%^#<>=(){}[\];:,.]/y]
]

export const tokensOf = (source: string): ReadonlyArray<Token> => {
  const tokens: Array<Token> = []
  let at = 0
  let line = 1
  const take = (pattern: RegExp): string | undefined => {
    pattern.lastIndex = at
    const text = pattern.exec(source)?.[0]
    at += text?.length ?? 0
    return text
  }
  while (true) {
    line += linesIn(take(space) ?? "")
    if (at === source.length) return [...tokens, { kind: "end", text: "the end", line }]
    let text: string | undefined
    const kind = parts.find(([, pattern]) => (text = take(pattern)) !== undefined)?.[0]
    if (kind === undefined || text === undefined) {
      throw new ScriptError(`line ${line}: ${JSON.stringify(source[at])} cannot be read`)
    }
    tokens.push({
      kind: keywords.has(text) ? "sign" : kind,
      text: kind === "text" ? contentOf(text) : text,
      line
    })
    line += linesIn(text)
  }
}

const linesIn = (text: string): number => text.split("\n").length - 1

const escapes: Readonly<Record<string, string>> = {
  a: "\x07",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v"
}

const contentOf = (quoted: string): string => {
  const long = /^\[(=*)\[\n?([^]*)\]\1\]$/.exec(quoted)
  if (long !== null) return long[2] ?? ""
  return quoted.slice(1, -1).replaceAll(
    /\\(?:(\d{1,3})|([^]))/g,
    (_, code: string | undefined, letter = "") =>
      code === undefined ? escapes[letter] ?? letter : String.fromCharCode(Number(code) & 255)
  )
}
