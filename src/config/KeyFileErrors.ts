/**
 * Explains why a key or certificate file cannot be read. Such files are usually readable only by their owner, and a
 * service runs as another user, so the message includes the command that grants access.
 */
import { accessSync, constants, statSync } from "node:fs"
import { userInfo } from "node:os"
import { dirname } from "node:path"
import { describeError } from "./FileErrors.ts"

export const describeReadError = (path: string, thrown: unknown): string => {
  if (!(thrown instanceof Error)) return "no error"
  return (thrown as NodeJS.ErrnoException).code === "EACCES" ? forbidden(path, ownUid()) : describeError(thrown)
}

export const forbidden = (path: string, user: number): string => {
  const isDynamic = user >= dynamicUidMin && user <= dynamicUidMax
  const owner = isDynamic ? "holdfast" : user
  const remedy = isTraversable(path)
    ? `\`chown ${owner} ${path}\``
    : `\`install -D --owner ${owner} --mode 400 --target-directory /etc/holdfast ${path}\`, and name the file there`
  const first = isDynamic ? "`systemctl stop holdfast`, `useradd --system --user-group holdfast` and " : ""
  return `permission denied for user ${user}. As root, run ${first}${remedy}`
}

/**
 * The UID range of systemd's dynamic users. These users exist only while the service runs, so they cannot own files.
 */
const [dynamicUidMin, dynamicUidMax] = [61_184, 65_519]

/**
 * Whether this process can enter the file's directory. If not, as with certbot's directory, changing the file's owner
 * does not help.
 */
const isTraversable = (path: string): boolean => {
  try {
    accessSync(dirname(path), constants.X_OK)
    return true
  } catch {
    return false
  }
}

/**
 * Returns the UID of this process. Messages use the UID because a user name could refer to a different user outside the
 * container.
 */
const ownUid = (): number => {
  try {
    return userInfo().uid
  } catch {
    // The UID has no passwd entry.
    return statSync("/proc/self").uid
  }
}
