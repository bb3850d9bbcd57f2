/**
 * The file descriptors above 2 that this process was started with, such as a log that a script has opened, or the job
 * server of `make -j`. Node closes them in the processes that it starts, so they have to be passed on by number.
 */
import { readdirSync, readlinkSync } from "node:fs"

/** What each descriptor of a process refers to, if there is a /proc. */
const descriptorsOf = (pid: number | "self"): ReadonlyMap<number, string> => {
  try {
    return new Map(
      readdirSync(`/proc/${pid}/fd`).map(Number).flatMap((fd) => {
        try {
          return [[fd, readlinkSync(`/proc/${pid}/fd/${fd}`)] as const]
        } catch {
          // It was open only to read the directory.
          return []
        }
      })
    )
  } catch {
    return new Map()
  }
}

const loop = "anon_inode:"

/** Call this before the process opens files or connections: then it has only those that Node itself has opened. */
export const inherited = (): ReadonlyArray<number> => {
  const own = descriptorsOf("self")
  const ofParent = descriptorsOf(process.ppid)
  const targets = [...own.values()]
  // The kernel assigns the lowest free number, so every descriptor below the first one of Node was there before.
  const first = Math.min(...[...own].filter(([, target]) => target.startsWith(loop)).map(([fd]) => fd))
  const isWholePipe = (target: string) =>
    target.startsWith("pipe:") && targets.indexOf(target) !== targets.lastIndexOf(target)
  // Node opens pipes to itself, and a device for each terminal. The pipe of a job server looks the same, but `make`
  // has it open too.
  const isOfNode = (fd: number, target: string) =>
    target.startsWith(loop) ||
    ((isWholePipe(target) || target.startsWith("/dev/")) && ofParent.get(fd) !== target)
  return [...own].filter(([fd, target]) => fd > 2 && (fd < first || !isOfNode(fd, target))).map(([fd]) => fd)
}
