/** Replaces the generated table of a page that is otherwise written by hand. */
import { readFileSync } from "node:fs"
import { join } from "node:path"

export interface Table {
  /** The file or folder that the comment above the table names. */
  readonly source: string
  readonly columns: ReadonlyArray<string>
  readonly rows: ReadonlyArray<ReadonlyArray<string | number>>
}

export const withTable = (root: string, page: string, { columns, rows, source }: Table): string => {
  const marker = `<!-- Made from ${source} by \`npm run docs:reference\`. -->\n\n`
  const [before, after] = readFileSync(join(root, page), "utf8").split(marker)
  if (after === undefined) throw new Error(`${page} lacks the line ${marker}`)
  const lines = [columns, columns.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |\n`)
  return before + marker + lines.join("") + after.replace(/^(\|.*\n)*/, "")
}

export const codeList = (names: ReadonlyArray<string>): string => names.map((name) => `\`${name}\``).join(", ")
