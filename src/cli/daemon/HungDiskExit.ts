/**
 * Lets a node exit while its disk hangs. Node waits for all its threads at exit, and therefore for any blocked sync.
 *
 * Replacing the process image ends those threads and keeps the exit code. SIGKILL would do neither in a container,
 * because a process with ID 1 cannot send it to itself.
 */
import { Effect } from "effect"

export const install: Effect.Effect<void> = Effect.sync(() => {
  let threads = 0
  process.on("worker", (worker) => {
    threads++
    worker.once("exit", () => threads--)
  })
  process.once("exit", (code) => {
    if (threads > 0 || process.getActiveResourcesInfo().some(isFileOperation)) exitAtOnce(code)
  })
})

const isFileOperation = (resource: string): boolean => resource.startsWith("FSReq") || resource === "CloseReq"

const exitAtOnce = (code: number): void => {
  try {
    const env = { ...process.env, NODE_OPTIONS: "" }
    process.execve!(process.execPath, [process.execPath, "--eval", `process.exitCode = ${code}`], env)
  } catch {
    // Windows has no `execve`.
    process.kill(process.pid, "SIGKILL")
  }
}
