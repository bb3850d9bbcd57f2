/**
 * Generates `docs/reference/commands.md` from the command definitions.
 */
import { Option } from "effect"
import { flagName } from "../../src/config/SettingDefinition.ts"
import { settings } from "../../src/config/Settings.ts"
import { type AnyParam, type Definition, singleOf, spellings, subcommandsOf, topCommands } from "../surface/commands.ts"

const head = `# Commands and flags

This page lists every command with its arguments and flags. [Command line](cli.md) explains how to use them, and lists
the exit codes. \`holdfast start\` also has a flag for each [setting](settings.md).
`

const tail = "<!-- Made from src/cli/commands/ by `npm run docs:reference`. -->\n"

const settingFlags = new Set(Object.values(settings).map(({ key }) => flagName(key)))

const escaped = (text: string): string => text.replaceAll(/[|*<]/g, "\\$&")

const rowOf = (param: AnyParam): string => {
  const { description, kind, name, primitiveType, typeName } = singleOf(param)
  const { choiceKeys } = primitiveType as { readonly choiceKeys?: ReadonlyArray<string> }
  const value = choiceKeys?.join("\\|") ?? (typeName ?? "value").toUpperCase()
  const flag = spellings(param).join(", ") + (primitiveType._tag === "Boolean" ? "" : ` ${value}`)
  return `| \`${kind === "flag" ? flag : name.toUpperCase()}\` | ${escaped(Option.getOrElse(description, () => ""))} |`
}

const sectionsOf = (parent: string, command: Definition): ReadonlyArray<string> => {
  const path = `${parent} ${command.name}`
  const rows = [...command.config.arguments, ...command.config.flags].filter((param) => {
    const { hidden, name } = singleOf(param)
    return !hidden && !(command.name === "start" && settingFlags.has(name))
  }).map(rowOf)
  return [
    `## ${path}\n\n${escaped(command.description ?? "")}\n`,
    ...rows.length === 0 ? [] : [`| argument or flag | description |\n| --- | --- |\n${rows.join("\n")}\n`],
    ...subcommandsOf(command).flatMap((subcommand) => sectionsOf(path, subcommand))
  ]
}

export const commandsPage = async (root: string): Promise<string> => {
  const commands = (await topCommands(root)).filter(({ description }) => !description?.startsWith("Older spelling"))
    .toSorted((a, b) => a.name < b.name ? -1 : 1)
  return [head, ...commands.flatMap((command) => sectionsOf("holdfast", command)), tail].join("\n")
}
