/**
 * Prints help, wrapped to the terminal's width, and usage errors. A usage error only points to `--help`, because the
 * full help text would push the error off the screen.
 */
import { Console, Effect } from "effect"
import { CliOutput, type HelpDoc } from "effect/cli"
import { stripVTControlCharacters } from "node:util"
import { escapeForTerminal } from "./TerminalEscape.ts"
import { widthOf } from "./TextWidth.ts"

/** Simplifies the flag parser's messages about numbers. */
const simplify = (message: string): string =>
  message
    .replace(/Expected a string representing a finite number$/, "Expected: a number")
    .replace(/Expected an integer$/, "Expected: a whole number")

const { formatHelpDoc } = CliOutput.defaultFormatter()

/** The descriptions state the defaults in the user's terms. The formatter would append the parsed values. */
const withoutDefault = <Doc extends object>(doc: Doc): Doc => ({ ...doc, defaultValue: undefined })

const textOf = (doc: HelpDoc.HelpDoc): string =>
  formatHelpDoc({ ...doc, flags: doc.flags.map(withoutDefault), args: doc.args?.map(withoutDefault) ?? [] })

export const presenter: CliOutput.Presenter = {
  present: (event) => {
    switch (event._tag) {
      case "Help":
        return Console.log(wrapHelp(textOf(event.helpDoc), process.stdout.columns ?? Infinity))
      case "InvalidInvocation":
        return Effect.forEach(
          [
            ...event.errors.map(({ message }) => simplify(message).split("\n").map(escapeForTerminal).join("\n")),
            `see ${event.commandPath.join(" ")} --help`
          ],
          (line) => Console.error(`holdfast: ${line}`),
          { discard: true }
        )
      case "Version":
        return CliOutput.defaultPresenter.present(event)
    }
  }
}

/** Matches a row of the help text, capturing the flag or command name with its padding, and the description. */
const row = /^( +\S.*? {2,})(\S.*)$/

/** The minimum width of the description column. In a narrower column, wrapping is left to the terminal. */
const columnWidthMin = 20

const visibleWidth = (text: string): number => widthOf(stripVTControlCharacters(text))

/** Wraps text to a width. A word that is longer than the width gets its own line. */
const linesOf = (text: string, width: number): ReadonlyArray<string> => {
  const lines: Array<string> = []
  let line = ""
  for (const word of text.split(" ")) {
    if (line !== "" && visibleWidth(`${line} ${word}`) > width) {
      lines.push(line)
      line = word
    } else {
      line = line === "" ? word : `${line} ${word}`
    }
  }
  return [...lines, line]
}

/** Wraps the descriptions of flags and commands at word boundaries, with a hanging indent. */
export const wrapHelp = (help: string, columns: number): string =>
  help
    .split("\n")
    .flatMap((line) => {
      const [, name = "", description = ""] = row.exec(line) ?? []
      const indent = visibleWidth(name)
      if (description === "" || columns - indent < columnWidthMin || visibleWidth(line) <= columns) return [line]
      return linesOf(description, columns - indent).map((part, at) => (at === 0 ? name : " ".repeat(indent)) + part)
    })
    .join("\n")
