/**
 * The default label of a holder: user, host and process. If the user has no name, as in a container that runs under a
 * bare UID, the UID is used instead.
 */
import { hostname, userInfo } from "node:os"

/** A label of the form `user@host`, for locks that outlive the process that acquired them. */
export const userLabel = (): string => labelOf(userName(), hostname())

/** A label of the form `user@host pid 2271`. */
export const processLabel = (): string => `${userLabel()} pid ${process.pid}`

const userName = (): string => {
  try {
    return userInfo().username
  } catch {
    return `uid ${process.getuid?.() ?? "unknown"}`
  }
}

/** Formats `user@host`, truncated to 100 bytes at a character boundary so that the PID fits in a 128-byte label. */
export const labelOf = (user: string, host: string): string => {
  const text = `${user}@${host}`
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(bytesMax))
  return text.slice(0, read)
}

const bytesMax = 100
