/**
 * Writes the measured figures into `docs/performance.md`, between named markers. The handwritten text outside the
 * markers is left unchanged.
 */
import { readFileSync, writeFileSync } from "node:fs"
import type { Figures } from "../all/Figures.ts"
import { sectionsOf } from "./Sections.ts"

const file = new URL("../../docs/performance.md", import.meta.url)

export const read = (): string => readFileSync(file, "utf8")

export const withFigures = (page: string, figures: Figures): string =>
  Object.entries(sectionsOf(figures)).reduce((text, [name, section]) => replaced(text, name, section), page)

export const write = (figures: Figures): void => writeFileSync(file, withFigures(read(), figures))

/** Replaces the text between the markers of a section. Throws if one is missing, so no table is silently dropped. */
export const replaced = (page: string, name: string, section: string): string => {
  const [begin, end] = [`<!-- figures: ${name} -->`, `<!-- end of ${name} -->`]
  const [from, until] = [page.indexOf(begin), page.indexOf(end)]
  if (from < 0 || until < from) throw new Error(`the page has no section "${name}": add ${begin}`)
  return `${page.slice(0, from + begin.length)}\n${section}\n${page.slice(until)}`
}
