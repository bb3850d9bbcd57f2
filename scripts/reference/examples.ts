/**
 * Extracts the examples of the API reference as programs. Each compiles and runs on its own, against three nodes at the
 * addresses of `npm start`.
 */
import { globSync, readFileSync } from "node:fs"
import { basename, join } from "node:path"
import type { PublicName } from "./PublicName.ts"

export interface Example {
  /** The file name, without extension. */
  readonly name: string
  readonly code: string
}

export const examplesOf = (names: ReadonlyArray<PublicName>): ReadonlyArray<Example> =>
  [...new Map(names.map((one) => [`${one.path}: ${one.name}`, one])).values()].flatMap(({ comment, entry, name }) =>
    codeIn(comment).map((code, at) => ({ name: [entry.replaceAll("/", "-"), name, at + 1].join("-"), code }))
  )

/** The TypeScript blocks after `@example`. */
export const codeIn = (comment: string): ReadonlyArray<string> => comment.split("@example").slice(1).flatMap(blocksIn)

const blocksIn = (text: string): ReadonlyArray<string> =>
  Array.from(text.matchAll(/^```ts\n([\s\S]*?)^```/gm), ([, code]) => code ?? "")

/** The programs in the manual, except those that import third-party packages. */
export const programsOfManual = (root: string): ReadonlyArray<Example> =>
  globSync("docs/{start,concepts,develop,operate,reference,internals}/*.md", { cwd: root }).flatMap((page) =>
    blocksIn(readFileSync(join(root, page), "utf8")).filter(hasNoThirdPartyImports).map((code, at) => ({
      name: ["manual", basename(page, ".md"), at + 1].join("-"),
      code
    }))
  )

const hasNoThirdPartyImports = (code: string): boolean => {
  const imported = Array.from(code.matchAll(/ from "([^"]+)"/g), ([, from = ""]) => from)
  return imported.length > 0 && imported.every((from) => /^(holdfast|effect|node:)/.test(from))
}
