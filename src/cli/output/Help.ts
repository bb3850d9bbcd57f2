/**
 * Help, as wide as the terminal; and the answer to a wrong call: what is wrong, and where to find help, on stderr. The
 * whole help text would push the important line off the screen.
 */
import { Console, Effect } from "effect"
import { CliOutput } from "effect/cli"
import { stripVTControlCharacters } from "node:util"
import { widthOf } from "./TextWidth.ts"

/** The parser of flags says of numbers what a programmer would. */
const inWords = (message: string): string =>
  message
    .replace(/Expected a string representing a finite number$/, "Expected: a number")
    .replace(/Expected an integer$/, "Expected: a whole number")

const { formatHelpDoc } = CliOutput.defaultFormatter()

export const presenter: CliOutput.Presenter = {
  present: (event) => {
    switch (event._tag) {
      case "Help":
        return Console.log(fitted(formatHelpDoc(event.helpDoc), process.stdout.columns ?? Infinity))
      case "InvalidInvocation":
        return Effect.forEach(
          [...event.errors.map(({ message }) => inWords(message)), `see ${event.commandPath.join(" ")} --help`],
          (line) => Console.error(`holdfast: ${line}`),
          { discard: true }
        )
      case "Version":
        return CliOutput.defaultPresenter.present(event)
    }
  }
}

/**
 * Help that fits into a terminal. What a row says of a flag or a command goes on below its own beginning, between two
 * words.
 */
/** A name, the gap behind it, and what is said of it. */
const row = /^( +\S.*? {2,})(\S.*)$/

/** With less room a terminal does better alone. */
const roomMin = 20

const widthShown = (text: string): number => widthOf(stripVTControlCharacters(text))

/** A word that is wider than the room has a line for itself. */
const linesOf = (text: string, room: number): ReadonlyArray<string> => {
  const lines: Array<string> = []
  let line = ""
  for (const word of text.split(" ")) {
    if (line !== "" && widthShown(`${line} ${word}`) > room) {
      lines.push(line)
      line = word
    } else {
      line = line === "" ? word : `${line} ${word}`
    }
  }
  return [...lines, line]
}

export const fitted = (help: string, columns: number): string =>
  help
    .split("\n")
    .flatMap((line) => {
      const [, name = "", said = ""] = row.exec(line) ?? []
      const indent = widthShown(name)
      if (said === "" || columns - indent < roomMin || widthShown(line) <= columns) return [line]
      return linesOf(said, columns - indent).map((part, at) => (at === 0 ? name : " ".repeat(indent)) + part)
    })
    .join("\n")
