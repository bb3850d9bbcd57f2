/**
 * Measures text in terminal columns: two for a CJK character or an emoji, none for a combining accent.
 */
import { createInterface } from "node:readline"
import { PassThrough } from "node:stream"
import { lazy } from "../../data/Lazy.ts"

// Node knows the width of every character, but exposes it only through readline's cursor position.
const line = lazy(() => createInterface({ input: new PassThrough() }))

const columnsOf = (text: string): number => {
  line().setPrompt(text)
  return line().getCursorPos().cols
}

/** Splits text into graphemes. One grapheme, such as a flag emoji, may consist of several code points. */
const characters = lazy(() => new Intl.Segmenter())

// V8 would expand the property of a literal, with thousands of sequences, whenever it loads this module.
const emoji = lazy(() => new RegExp("^\\p{RGI_Emoji}$", "v"))

const isAscii = /^[\x20-\x7e]*$/

export const widthOf = (text: string): number => {
  if (isAscii.test(text)) return text.length
  let width = 0
  for (const { segment } of characters().segment(text)) {
    width += emoji().test(segment)
      ? 2
      : Math.min(2, columnsOf(segment))
  }
  return width
}
