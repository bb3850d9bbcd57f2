/**
 * Finds the file descriptors above 2 that this process inherited, such as a log file opened by a script or the `make
 * -j` jobserver. Node closes them in child processes unless they are passed explicitly.
 */
import { readdirSync, readlinkSync } from "node:fs"

/** Maps each file descriptor of a process to its target. Returns an empty map if /proc is unavailable. */
const descriptorsOf = (pid: number | "self"): ReadonlyMap<number, string> => {
  try {
    return new Map(
      readdirSync(`/proc/${pid}/fd`).map(Number).flatMap((fd) => {
        try {
          return [[fd, readlinkSync(`/proc/${pid}/fd/${fd}`)] as const]
        } catch {
          // This descriptor was open only for reading the directory.
          return []
        }
      })
    )
  } catch {
    return new Map()
  }
}

const anonymousInode = "anon_inode:"

/** Returns the inherited file descriptors. Call this before the program opens any file or connection. */
export const inherited = (): ReadonlyArray<number> => {
  const own = descriptorsOf("self")
  const parent = descriptorsOf(process.ppid)
  const targets = [...own.values()]
  // The kernel assigns the lowest free number, so every descriptor below Node's first one was inherited.
  const first = Math.min(...[...own].filter(([, target]) => target.startsWith(anonymousInode)).map(([fd]) => fd))
  const isWholePipe = (target: string) =>
    target.startsWith("pipe:") && targets.indexOf(target) !== targets.lastIndexOf(target)
  // Node opens internal pipes, and a device for each terminal. A jobserver pipe looks the same, except that the parent
  // has it open too.
  const isOpenedByNode = (fd: number, target: string) =>
    target.startsWith(anonymousInode) ||
    ((isWholePipe(target) || target.startsWith("/dev/")) && parent.get(fd) !== target)
  return [...own].filter(([fd, target]) => fd > 2 && (fd < first || !isOpenedByNode(fd, target))).map(([fd]) => fd)
}
