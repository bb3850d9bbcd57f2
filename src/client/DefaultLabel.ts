/**
 * The default label of a holder: user, host and process. If the user has no name, as in a container that runs under a
 * bare UID, the UID is used instead.
 */
import { hostname, userInfo } from "node:os"

/** `ann@web1`, for locks that outlive their process. */
export const userLabel = (): string => labelOf(userName(), hostname())

/** `ann@web1 pid 2271`. */
export const processLabel = (): string => `${userLabel()} pid ${process.pid}`

const userName = (): string => {
  try {
    return userInfo().username
  } catch {
    return `uid ${process.getuid?.() ?? "unknown"}`
  }
}

/** Truncates to 100 of the label's 128 bytes, at a character boundary, to leave room for the process ID. */
export const labelOf = (user: string, host: string): string => {
  const text = `${user}@${host}`
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(bytesMax))
  return text.slice(0, read)
}

const bytesMax = 100
