/**
 * Keeps a node's exit from waiting for a slow disk. Node waits for all its threads at exit, and therefore for any sync.
 *
 * Replacing the process image kills those threads and keeps the exit code. SIGKILL would do neither in a container,
 * because a process with ID 1 cannot send it to itself.
 *
 * Nothing can kill a thread in uninterruptible sleep, as on a frozen file system. The process then remains until the
 * disk responds, but it has closed its ports and runs no more code.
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
