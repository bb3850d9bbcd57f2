/**
 * A parsed source file, as the tidy rules see it. It uses oxc's parser, because TypeScript 7 has no parser API yet.
 */
import { type Comment, type ParseResult, parseSync } from "oxc-parser"

export interface Source {
  /** The file's path relative to the project root, with forward slashes. */
  readonly path: string
  readonly text: string
  readonly lines: ReadonlyArray<string>
  readonly program: ParseResult["program"]
  readonly module: ParseResult["module"]
  readonly comments: ReadonlyArray<Comment>
  /** The 1-based line number of an offset in the text. */
  readonly lineAt: (offset: number) => number
}

export const parse = (path: string, text: string): Source => {
  const { comments, errors, module, program } = parseSync(path, text)
  if (errors.length > 0) throw new Error(`${path} does not parse: ${errors[0]?.message}`)
  const lines = text.replace(/\n$/, "").split("\n")
  const lineStarts = [0, ...Array.from(text.matchAll(/\n/g), ({ index }) => index + 1)]
  const lineAt = (offset: number) => lineStarts.findLastIndex((start) => start <= offset) + 1
  return { path, text, lines, program, module, comments, lineAt }
}
