/** Runs programs and polls for conditions, with errors that say what went wrong. */
import { execFile } from "node:child_process"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"

export const root = join(import.meta.dirname, "../..")

export const chart = join(root, "deploy/helm/holdfast")

/** Returns standard output. Rejects with both outputs unless the program exits with 0. */
export const run = (program: string, args: ReadonlyArray<string>, input = ""): Promise<string> =>
  new Promise((resolve, reject) => {
    const child = execFile(program, args, { maxBuffer: 2 ** 26 }, (error, stdout) => {
      if (error === null) resolve(stdout)
      else reject(new Error(`${error.message}\n${stdout}`))
    })
    // A program that does not read its input may exit before the write.
    child.stdin?.on("error", () => {}).end(input)
  })

/** Generous, because only a failure waits this long. */
export const timeoutSeconds = 600

/** Retries until `attempt` resolves. After the timeout, rejects with the last error. */
export const eventually = async <A>(
  attempt: () => Promise<A>,
  deadline = performance.now() + timeoutSeconds * 1000
): Promise<A> => {
  try {
    return await attempt()
  } catch (error) {
    if (performance.now() > deadline) throw error
    await setTimeout(500)
    return await eventually(attempt, deadline)
  }
}
