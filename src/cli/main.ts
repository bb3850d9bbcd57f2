/**
 * The entry point of the `holdfast` process.
 */
import { run } from "./commands/Holdfast.ts"
import { normalizeEnv } from "./process/EnvLineEndings.ts"
import { runMain } from "./process/ExitHandler.ts"

normalizeEnv(process.env)
runMain(run(process.argv.slice(2)))
