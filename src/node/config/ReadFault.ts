/**
 * Why the file of a key or a certificate cannot be read. Such a file is made for its owner alone, and a service runs as
 * another user. So the answer has the command that lets this one read it.
 */
import { accessSync, constants, statSync } from "node:fs"
import { userInfo } from "node:os"
import { dirname } from "node:path"
import { messageOf } from "./FileFault.ts"

export const readFault = (path: string, thrown: unknown): string => {
  if (!(thrown instanceof Error)) return "no error"
  return (thrown as NodeJS.ErrnoException).code === "EACCES" ? forbidden(path, ownUid()) : messageOf(thrown)
}

export const forbidden = (path: string, user: number): string => {
  const isDynamic = user >= dynamicUidMin && user <= dynamicUidMax
  const owner = isDynamic ? "holdfast" : user
  const remedy = isTraversable(path)
    ? `\`chown ${owner} ${path}\``
    : `\`install -D --owner ${owner} --mode 400 --target-directory /etc/holdfast ${path}\`, and name the file there`
  const first = isDynamic ? "`systemctl stop holdfast`, `useradd --system --user-group holdfast` and " : ""
  return `user ${user} may not. As root, run ${first}${remedy}`
}

/** Users that systemd makes for a service, and that exist only while it runs: nothing can belong to them. */
const [dynamicUidMin, dynamicUidMax] = [61_184, 65_519]

/** Another owner does not help where the directory is closed, as that of certbot is. */
const isTraversable = (path: string): boolean => {
  try {
    accessSync(dirname(path), constants.X_OK)
    return true
  } catch {
    return false
  }
}

/** A name would be that of somebody else outside of the container. */
const ownUid = (): number => {
  try {
    return userInfo().uid
  } catch {
    // The system knows no user with this number.
    return statSync("/proc/self").uid
  }
}
