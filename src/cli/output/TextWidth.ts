/**
 * How many columns of a terminal a text takes: two for a Japanese character or an emoji, none for an accent that joins
 * the letter before it.
 */
import { createInterface } from "node:readline"
import { PassThrough } from "node:stream"

// Node knows the widths of all characters, but tells them only of a line that somebody edits.
const line = createInterface({ input: new PassThrough() })

const columnsOf = (text: string): number => {
  line.setPrompt(text)
  return line.getCursorPos().cols
}

/** What a person takes for one character may have several characters in it, such as a flag or a family. */
const characters = new Intl.Segmenter()

const isEmoji = /^\p{RGI_Emoji}$/v

const isAscii = /^[\x20-\x7e]*$/

export const widthOf = (text: string): number => {
  if (isAscii.test(text)) return text.length
  let width = 0
  for (const { segment } of characters.segment(text)) {
    width += isEmoji.test(segment)
      ? 2
      : Math.min(2, columnsOf(segment))
  }
  return width
}
