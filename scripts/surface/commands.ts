/**
 * Lists the CLI commands with their flags and arguments: names, aliases, choices and declared defaults. It reads the
 * command definitions instead of the help, because the help omits hidden flags.
 */
import * as NodeServices from "@effect/platform-node/NodeServices"
import { Effect, Option } from "effect"
import { Command, type Param } from "effect/cli"
import { globSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"

export type AnyParam = Param.Param<Param.ParamKind, unknown>

/** The internal shape of a command definition. `effect/cli` has no public accessor for hidden parameters. */
export type Definition = Command.Command.Any & {
  readonly config: Record<"flags" | "arguments", ReadonlyArray<AnyParam>>
}

export const subcommandsOf = ({ subcommands }: Definition) =>
  subcommands.flatMap(({ commands }) => commands) as unknown as ReadonlyArray<Definition>

export const topCommands = async (root: string): Promise<ReadonlyArray<Definition>> => {
  const files = globSync(join(root, "src/cli/commands/**/*.ts"))
  const modules: ReadonlyArray<object> = await Promise.all(files.map((file) => import(pathToFileURL(file).href)))
  const all = modules.flatMap((module) => Object.values(module).filter(Command.isCommand)) as Array<Definition>
  const nested = new Set(all.flatMap(subcommandsOf))
  return all.filter((command) => !nested.has(command))
}

export const commandEntries = async (root: string): Promise<ReadonlyArray<string>> => {
  const entries = Effect.forEach(await topCommands(root), (top) => entriesOf("holdfast", top))
  return (await Effect.runPromise(Effect.provide(entries, NodeServices.layer))).flat()
}

type Entries = Effect.Effect<ReadonlyArray<string>, never, Command.Environment>

/** Returns the entries of a command. The snapshot does not distinguish primary names from aliases. */
const entriesOf = (parent: string, command: Definition): Entries =>
  Effect.all([command.name, ...command.alias === undefined ? [] : [command.alias]].flatMap((name) => {
    const path = `${parent} ${name}`
    return [
      Effect.succeed([path]),
      ...command.config.flags.flatMap((flag) => spellings(flag).map((one) => paramEntries(`${path} ${one}`, flag))),
      ...command.config.arguments.map((argument, index) => paramEntries(`${path} <${index + 1}>`, argument)),
      ...subcommandsOf(command).map((subcommand) => entriesOf(path, subcommand))
    ]
  })).pipe(Effect.map((lists) => lists.flat()))

export const singleOf = (param: AnyParam): Param.Single<Param.ParamKind, unknown> =>
  "param" in param ? singleOf(param.param as AnyParam) : param as Param.Single<Param.ParamKind, unknown>

export const spellings = (flag: AnyParam): ReadonlyArray<string> => {
  const { aliases, name } = singleOf(flag)
  return [name, ...aliases].map((spelling) => spelling.length === 1 ? `-${spelling}` : `--${spelling}`)
}

const paramEntries = (path: string, param: AnyParam): Entries =>
  Effect.map(Effect.option(param.parse({ flags: {}, arguments: [] })), (parsed) => {
    const { primitiveType } = singleOf(param)
    const { choiceKeys = [] } = primitiveType as { readonly choiceKeys?: ReadonlyArray<string> }
    const fallback = Option.flatMap(parsed, ([, value]) => Option.isOption(value) ? value : Option.some(value))
    return [
      `${path}: ${primitiveType._tag === "Boolean" ? "switch" : "value"}`,
      ...Option.isSome(parsed) ? [`${path} optional`] : [],
      ...Option.toArray(fallback).map((value) => `${path} default: ${JSON.stringify(value)}`),
      ...choiceKeys.map((choice) => `${path} choice: ${choice}`)
    ]
  })
