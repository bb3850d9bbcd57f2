/**
 * Argument parsing for the project's scripts. On a usage error, a script prints the error and its usage, and exits with
 * 64 before doing anything.
 */
import { parseArgs, type ParseArgsConfig } from "node:util"

export const optionsOf = <const Config extends ParseArgsConfig>(usage: string, config: Config) => {
  try {
    return parseArgs(config)
  } catch (error) {
    return usageError(usage, error instanceof Error ? error.message : String(error))
  }
}

/** Prints a usage error and exits. The explicit type lets the compiler treat code after a call as unreachable. */
export const usageError: (usage: string, why?: string) => never = (usage, why) => {
  if (why !== undefined) console.error(why)
  console.error(`usage: ${usage}`)
  return process.exit(64)
}
