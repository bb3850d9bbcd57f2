/**
 * Parses a client's description of itself. The text is unverified, and only selects what is displayed
 * and how long the client's own renewals may wait.
 */
import type { Caller } from "../access/Caller.ts"

/** What a port knows about a client. The port may change it while the client is connected. */
export interface ClientSource {
  readonly caller: Caller
  /** A Redis client's name, library and version. */
  readonly name?: string
  readonly library?: string
  readonly version?: string
}

/** An unknown field is empty. */
export interface ClientIdentity {
  readonly id: string
  readonly label: string
  readonly library: string
  readonly version: string
}

const agentLengthMax = 1_024

/** Drops an oversized description. Truncating it would retain the whole string. */
export const boundedAgent = (agent: string | undefined): string | undefined =>
  agent !== undefined && agent.length <= agentLengthMax ? agent : undefined

/** `agent` is a `Holdfast-Client` header, or a `User-Agent` header such as `curl/8.5.0`. */
export const parseIdentity = (agent = "", source: Omit<ClientSource, "caller"> = {}): ClientIdentity => {
  if (/^\w+=/.test(agent)) {
    const fields = new URLSearchParams(agent)
    const field = (name: string, lengthMax?: number) => truncate(fields.get(name) ?? "", lengthMax)
    return { id: field("id"), label: field("label", 256), library: field("library"), version: field("version") }
  }
  const [, library = source.library, version = source.version] = /^([^\s/]+)(?:\/(\S+))?/.exec(agent) ?? []
  return { id: "", label: truncate(source.name, 256), library: truncate(library), version: truncate(version) }
}

/** Whether `agent` names one of Holdfast's client packages. */
export const isHoldfastPackage = (agent = ""): boolean => /(?:^|&)library=holdfast-/.test(agent)

const truncate = (text = "", lengthMax = 64): string => text.slice(0, lengthMax).toWellFormed()
