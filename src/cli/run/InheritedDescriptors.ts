/**
 * Finds the inherited file descriptors above 2 that must be passed to a child process explicitly, such as a log file
 * opened by a script or the `make -j` jobserver.
 *
 * At startup, Node marks descriptors as close-on-exec, from 0 up to the first unused number above 15. It then opens its
 * own at the lowest unused numbers. An inherited descriptor above those is unmarked, and reaches the child anyway.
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

/**
 * Returns the descriptors to pass. It never returns one above Node's own: that may be a file that another thread is
 * reading, such as NODE_EXTRA_CA_CERTS, and the supervisor's pipe could reuse the number.
 */
export const inherited = (): ReadonlyArray<number> => {
  const own = descriptorsOf("self")
  const parent = descriptorsOf(process.ppid)
  const targets = [...own.values()]
  // Node's event loops have the first and the last of its descriptors.
  const ofEventLoops = [...own].filter(([, target]) => target.startsWith(anonymousInode)).map(([fd]) => fd)
  const [first, last] = [Math.min(...ofEventLoops), Math.max(...ofEventLoops)]
  const isWholePipe = (target: string) =>
    target.startsWith("pipe:") && targets.indexOf(target) !== targets.lastIndexOf(target)
  // Node opens internal pipes, and a device for each terminal. A jobserver pipe looks the same, except that the parent
  // has it open too.
  const isOpenedByNode = (fd: number, target: string) =>
    target.startsWith(anonymousInode) ||
    ((isWholePipe(target) || target.startsWith("/dev/")) && parent.get(fd) !== target)
  const mustPass = (fd: number, target: string) => fd < first || (fd < last && !isOpenedByNode(fd, target))
  return [...own].filter(([fd, target]) => fd > 2 && mustPass(fd, target)).map(([fd]) => fd)
}
