/**
 * Rows under a header. Each column is as wide as its widest cell, and the first cell of a row is coloured. Columns
 * stand closer together if only so a row fits into the terminal. Cells may contain text of others.
 */
import type { Color, Style } from "./Style.ts"
import { harmless } from "./TerminalEscape.ts"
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
  const rows = given.map(({ cells, color }): Row => ({ color, cells: cells.map(harmless) }))
  // The last cell of a row that ends early has the rest of the line.
  const widths = header.map((title, column) =>
    rows
      .filter(({ cells }) => column < cells.length - 1 || cells.length === header.length)
      .reduce((widest, { cells }) => Math.max(widest, widthOf(cells[column] ?? "")), widthOf(title))
  )
  const gaps = widths.length - 1
  const tight = widths.reduce((sum, width) => sum + width, gaps)
  const gap = tight <= columns && columns < tight + gaps ? " " : "  "
  // Padded before it is coloured, because escape codes have a length but no width.
  const line = (cells: ReadonlyArray<string>, color: Color) =>
    cells
      .map((cell, column) => column === cells.length - 1 ? cell : cell + " ".repeat(widths[column]! - widthOf(cell)))
      .map((cell, column) => column === 0 || color === "bold" ? style(color, cell) : cell)
      .join(gap)
  return [line(header, "bold"), ...rows.map(({ cells, color }) => line(cells, color))].join("\n")
}

/**
 * The last column of a table: the accounts that clients have proved, which no label can fake. Without accounts there
 * is no such column.
 */
export const accountColumn = (all: ReadonlyArray<{ readonly account?: string } | undefined>) => {
  const isThere = all.some((one) => one?.account !== undefined)
  return {
    header: isThere ? ["account"] : [],
    cell: (one: { readonly account?: string } | undefined) => isThere ? [one?.account ?? "-"] : []
  }
}

/** A holder or waiter as a cell. */
export const whoOf = ({ label, owner }: { readonly label: string; readonly owner: string }): string =>
  [label, owner].filter((part) => part !== "").join("/") || "-"
