/**
 * Compares the current code with each release on the same logs, in one process per release.
 */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { applyException } from "./logs/exception.ts"
import { type Released, released, unpackSource } from "./release.ts"

/** The number of logs per release. Comparing them takes about ten seconds. */
const count = 200

export const compareLogs = async (directory: string): Promise<void> => {
  await Promise.all(
    Object.values(released).map(async (release) => {
      const sources = unpackSource(release, directory)
      if (release === released.fourth) await compare(release, sources, "differs")
      applyException(release, sources)
      await compare(release, sources)
    })
  )
}

const compare = async ({ version }: Released, sources: string, ...expectation: ["differs"] | []): Promise<void> => {
  const args = [join(import.meta.dirname, "logs/main.ts"), version, sources, `${count}`, ...expectation]
  const [code] = await once(spawn(process.execPath, args, { stdio: "inherit" }), "exit")
  if (code !== 0) throw new Error(`the comparison of logs with ${version} has failed`)
}
