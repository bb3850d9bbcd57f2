/**
 * Compares the current code with each release on the same logs, in one process per release.
 */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { released, unpackSource } from "./release.ts"

/** The number of logs per release. Comparing them takes a few seconds. */
const count = 200

export const compareLogs = async (directory: string): Promise<void> => {
  await Promise.all(
    Object.values(released).map(async (release) => {
      const sources = unpackSource(release, directory)
      const main = join(import.meta.dirname, "logs/main.ts")
      const child = spawn(process.execPath, [main, release.version, sources, `${count}`], { stdio: "inherit" })
      const [code] = await once(child, "exit")
      if (code !== 0) throw new Error(`${release.version} and this release apply a log differently`)
    })
  )
}
