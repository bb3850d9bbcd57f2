/**
 * The state of one Redis connection: caller identity, protocol version, database and client name. This state is not
 * replicated. Only a label derived from it is stored with a lock.
 */
import { type Caller, noCredentials } from "../../server/access/Caller.ts"
import type { Address } from "../../transport/Transport.ts"
import { RedisError } from "./Reply.ts"
import type { Protocol } from "./Resp.ts"

export interface Client {
  readonly id: number
  /** The address at which the client reached this node. */
  readonly local: Address
  caller: Caller
  protocol: Protocol
  database: number
  /** The client name, library and version from `CLIENT SETNAME` and `CLIENT SETINFO`. Each is empty until set. */
  name: string
  library: string
  version: string
}

export const makeClient = (id: number, local: Address, caller: Caller = noCredentials): Client => ({
  id,
  local,
  caller,
  protocol: 2,
  database: 0,
  name: "",
  library: "",
  version: ""
})

/** Returns the holder label for the client's locks, such as `ioredis 5.11.1 at 10.0.0.7`. */
export const labelOf = ({ caller, library, name, version }: Client, bytesMax: number): string => {
  const program = [name, `${library} ${version}`.trim()].filter((part) => part !== "").join(", ")
  // The label is ASCII, so each character is one byte.
  return `${program === "" ? "a Redis client" : program} at ${caller.from}`.slice(0, bytesMax)
}

/** Validates a client name. As in Redis, only visible ASCII characters are allowed. */
export const checkName = (name: string): string => {
  if (/^[!-~]*$/.test(name)) return name
  throw new RedisError("ERR Client names cannot contain spaces, newlines or special characters.")
}
