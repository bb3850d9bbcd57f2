/** Reads the code blocks of the manual, so that the tests run what the pages print. */
import { readFileSync } from "node:fs"
import { join } from "node:path"

export const docs = join(import.meta.dirname, "../../../docs")

/** `page` is a path below `docs/`, without the extension. */
const read = (page: string): string => readFileSync(join(docs, `${page}.md`), "utf8")

export const blocksOf = (page: string, language = "sh"): ReadonlyArray<string> => {
  const blocks = read(page).matchAll(/^```(\w*)\n([^]*?)^```/gm)
  return Array.from(blocks).filter(([, found]) => found === language).map(([, , code = ""]) => code)
}

export const blockOf = (page: string, at = 0, language = "sh"): string => {
  const block = blocksOf(page, language)[at]
  if (block === undefined) throw new Error(`docs/${page}.md has fewer than ${at + 1} ${language} blocks`)
  return block
}
