/**
 * Generates `docs/reference/commands.md` from the command definitions.
 */
import { Option } from "effect"
import { jsonFlag, nodesFlag } from "../../src/cli/flags/NodesFlag.ts"
import { flagName } from "../../src/config/SettingDefinition.ts"
import { settings } from "../../src/config/Settings.ts"
import { type AnyParam, type Definition, singleOf, spellings, subcommandsOf, topCommands } from "../surface/commands.ts"

const head = `# Commands and flags

This page lists every command with its arguments and flags. [Command line](cli.md) explains how to use them, and lists
the exit codes. \`holdfast start\` also has a flag for each [setting](settings.md). Most commands accept:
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

const tableOf = (rows: ReadonlyArray<string>): string =>
  `| argument or flag | description |\n| --- | --- |\n${rows.join("\n")}\n`

/** The flags that most commands have are described only once. */
const commonRows = [nodesFlag, jsonFlag].map(rowOf)

const sectionsOf = (parent: string, command: Definition): ReadonlyArray<string> => {
  const { config, description = "" } = command
  const path = `${parent} ${command.name}`
  const params = [...config.arguments, ...config.flags].filter((param) => {
    const { hidden, name } = singleOf(param)
    return !hidden && !(command.name === "start" && settingFlags.has(name))
  })
  const common = params.filter((param) => commonRows.includes(rowOf(param))).map((flag) => `\`${spellings(flag)[0]}\``)
  const rows = params.map(rowOf).filter((row) => !commonRows.includes(row))
  return [
    `## ${path}\n\n${escaped(description)}.${common.length === 0 ? "" : ` Accepts ${common.join(", ")}.`}\n`,
    ...rows.length === 0 ? [] : [tableOf(rows)],
    ...subcommandsOf(command).flatMap((subcommand) => sectionsOf(path, subcommand))
  ]
}

export const commandsPage = async (root: string): Promise<string> => {
  const commands = (await topCommands(root)).toSorted((a, b) => a.name < b.name ? -1 : 1)
  return [head, tableOf(commonRows), ...commands.flatMap((command) => sectionsOf("holdfast", command)), tail].join("\n")
}
