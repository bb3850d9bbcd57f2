/**
 * Renders a table. Each column is as wide as its widest cell, and the first cell of each row is colored. The gap
 * between columns shrinks if that makes the table fit the terminal. Cells are escaped, so they may contain untrusted
 * text.
 */
import type { Color, Style } from "./Style.ts"
import { escapeForTerminal } from "./TerminalEscape.ts"
import { widthOf } from "./TextWidth.ts"

export interface Row {
  readonly color: Color
  readonly cells: ReadonlyArray<string>
}

export const table = (
  header: ReadonlyArray<string>,
  given: ReadonlyArray<Row>,
  style: Style,
  columns: number = process.stdout.columns ?? Infinity
): string => {
  const rows = given.map(({ cells, color }): Row => ({ color, cells: cells.map(escapeForTerminal) }))
  // The last cell of a short row spans the remaining columns.
  const widths = header.map((title, column) =>
    rows
      .filter(({ cells }) => column < cells.length - 1 || cells.length === header.length)
      .reduce((widest, { cells }) => Math.max(widest, widthOf(cells[column] ?? "")), widthOf(title))
  )
  const gaps = widths.length - 1
  const tight = widths.reduce((sum, width) => sum + width, gaps)
  const gap = tight <= columns && columns < tight + gaps ? " " : "  "
  // Pad before coloring, because escape codes have length but no width.
  const line = (cells: ReadonlyArray<string>, color: Color) =>
    cells
      .map((cell, column) => column === cells.length - 1 ? cell : cell + " ".repeat(widths[column]! - widthOf(cell)))
      .map((cell, column) => column === 0 || color === "bold" ? style(color, cell) : cell)
      .join(gap)
  return [line(header, "bold"), ...rows.map(({ cells, color }) => line(cells, color))].join("\n")
}

/**
 * Builds an optional last column with each client's authenticated account, which, unlike a label, cannot be forged. The
 * column is omitted if no client has an account.
 */
export const accountColumn = (all: ReadonlyArray<{ readonly account?: string } | undefined>) => {
  const hasAccounts = all.some((one) => one?.account !== undefined)
  return {
    header: hasAccounts ? ["account"] : [],
    cell: (one: { readonly account?: string } | undefined) => hasAccounts ? [one?.account ?? "-"] : []
  }
}

/** Formats the label and owner of a lock holder or waiter for a table cell. */
export const clientName = ({ label, owner }: { readonly label: string; readonly owner: string }): string =>
  [label, owner].filter((part) => part !== "").join("/") || "-"
