/**
 * Writes the measured figures into `docs/performance.md` and `docs/performance/report.md`, between named markers, and
 * draws the plots. Handwritten text outside the markers, and report sections without measurements, are left unchanged.
 */
import { readFileSync, writeFileSync } from "node:fs"
import type { Figures } from "../all/Figures.ts"
import * as Plots from "./Plots.ts"
import * as Sections from "./Sections.ts"

const folder = new URL("../../docs/performance/", import.meta.url)
const summaryPage = new URL("../performance.md", folder)
const reportPage = new URL("report.md", folder)

export const write = (figures: Figures): void => {
  for (const [name, svg] of Plots.draw(figures)) writeFileSync(new URL(name, folder), svg)
  updatePage(summaryPage, [["expected", Sections.summary(figures)], ["short-lived", Sections.shortLived(figures)]])
  updatePage(reportPage, Sections.report(figures))
}

const updatePage = (page: URL, sections: ReadonlyArray<readonly [name: string, section: string]>): void => {
  const text = sections.reduce((page, [name, section]) => replaced(page, name, section), readFileSync(page, "utf8"))
  writeFileSync(page, text)
}

/** Replaces the text between the markers of a section. Throws if one is missing, so no table is silently dropped. */
export const replaced = (page: string, name: string, section: string): string => {
  const [begin, end] = [`<!-- figures: ${name} -->`, `<!-- end of ${name} -->`]
  const [from, until] = [page.indexOf(begin), page.indexOf(end)]
  if (from < 0 || until < from) throw new Error(`the page has no section "${name}": add ${begin}`)
  return `${page.slice(0, from + begin.length)}\n${section}\n${page.slice(until)}`
}
