/**
 * Responsive tables. On a narrow screen each row becomes a card whose cells are labeled with their column names.
 */
import { html } from "htm/preact"
import type { ComponentChildren } from "preact"
import { useState } from "preact/hooks"

export interface Column<Item> {
  readonly name: string
  /** If true, the column is right-aligned, and the first click on its header sorts in descending order. */
  readonly isNumeric?: boolean
  readonly cell: (item: Item) => ComponentChildren
  /** Returns the value to sort by. A column without this function is not sortable. */
  readonly sortKey?: (item: Item) => string | number
}

interface Props<Item> {
  readonly id: string
  /** The table's columns. On a narrow screen, the first column becomes the title of each row's card. */
  readonly columns: ReadonlyArray<Column<Item>>
  readonly items: ReadonlyArray<Item>
  /** Returns a row's unique key, which is also its `data-key` attribute. The default is the row index. */
  readonly keyOf?: (item: Item) => string | number
}

const compare = (a: string | number, b: string | number) =>
  typeof a === "number" && typeof b === "number" ? a - b : String(a).localeCompare(String(b))

export const Table = <Item>({ columns, id, items, keyOf }: Props<Item>) => {
  const [sort, setSort] = useState({ name: "", isDescending: false })
  const sortKey = columns.find(({ name }) => name === sort.name)?.sortKey
  const sign = sort.isDescending ? -1 : 1
  const sorted = sortKey === undefined ? items : items.toSorted((a, b) => sign * compare(sortKey(a), sortKey(b)))
  const header = ({ isNumeric = false, name, sortKey }: Column<Item>) => {
    const isActive = name === sort.name
    const select = () => setSort({ name, isDescending: isActive ? !sort.isDescending : isNumeric })
    const order = sort.isDescending ? "descending" : "ascending"
    return html`<th role="columnheader" class=${isNumeric ? "right" : ""} aria-sort=${isActive ? order : undefined}>${
      sortKey === undefined ? name : html`<button type="button" onClick=${select}>${name}</button>`
    }</th>`
  }
  const row = (item: Item, index: number) => {
    const key = keyOf?.(item) ?? index
    return html`<tr role="row" key=${key} data-key=${key}>${
      columns.map(({ cell, isNumeric, name }) =>
        html`<td role="cell" data-label=${name} class=${isNumeric ? "right" : ""}><div>${cell(item)}</div></td>`
      )
    }</tr>`
  }
  const isSortable = columns.some((column) => column.sortKey !== undefined)
  return html`<div class="scroll"><table id=${id} class=${isSortable ? "cards sorted" : "cards"} role="table">
    <thead role="rowgroup"><tr role="row">${columns.map(header)}</tr></thead>
    <tbody role="rowgroup">${sorted.map(row)}</tbody>
  </table></div>`
}

export const colored = (content: ComponentChildren, tone: "" | "quiet" | "warn" | "bad"): ComponentChildren =>
  html`<span class=${tone}>${content}</span>`
