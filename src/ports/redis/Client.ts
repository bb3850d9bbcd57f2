/**
 * The state of one client connection: its caller, protocol version, database and name. None of it is replicated, and
 * only the label derived from it reaches a lock.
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
  /** From `CLIENT SETNAME` and `CLIENT SETINFO`; empty if not set. */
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

/** The label of the client's locks, such as `ioredis 5.11.1 at 10.0.0.7`. */
export const labelOf = ({ caller, library, name, version }: Client, bytesMax: number): string => {
  const program = [name, `${library} ${version}`.trim()].filter((part) => part !== "").join(", ")
  // The label is ASCII, so each character is one byte.
  return `${program === "" ? "a Redis client" : program} at ${caller.from}`.slice(0, bytesMax)
}

/** Like Redis, this allows only visible ASCII characters. */
export const checkName = (name: string): string => {
  if (/^[!-~]*$/.test(name)) return name
  throw new RedisError("ERR Client names cannot contain spaces, newlines or special characters.")
}
