/**
 * The error for a port that this node cannot bind. `message` gives the operator the cause and the remedy.
 */
import { Schema } from "effect"
import { formatAddress } from "../api/Address.ts"

export class ListenError extends Schema.TaggedError<ListenError>()("ListenError", {
  host: Schema.String,
  port: Schema.Finite,
  message: Schema.String
}) {}

export const cannotListen = (
  protocol: "HTTP" | "RPC" | "Redis" | "etcd",
  { host, port }: { readonly host: string; readonly port: number },
  cause: unknown
): ListenError => {
  const { code, message } = cause as NodeJS.ErrnoException
  const why = advice[code ?? ""]?.(port, protocol) ?? message
  return new ListenError({
    host,
    port,
    message: `Cannot serve ${protocol} on ${formatAddress({ host, port })}: ${why}`
  })
}

const advice: Readonly<Record<string, (port: number, protocol: string) => string>> = {
  EADDRINUSE: (port, protocol) =>
    `port ${port} is in use. Stop the process that listens on it, or choose another port for ${protocol}.`,
  EACCES: (port) => `this user may not listen on port ${port}. Choose a port from 1024 up.`,
  EADDRNOTAVAIL: () => "this machine has no such address. Choose a local address, such as 127.0.0.1.",
  ENOTFOUND: () => "the host name cannot be resolved."
}
