/**
 * One operation of a recorded history: a client's request, its response, and their times on one monotonic clock.
 *
 * A history is a JSON Lines file that needs no knowledge of the service. A malformed or impossible line is rejected
 * with its line number and the reason. Each line is an `Operation`, such as:
 *
 *     {"client":"c1","op":"acquire","name":"a","owner":"c1/7","token":12,"result":"ok","start":4411214,"end":4425365}
 */

/** The kind of request. An acquire has its own owner, and may be retried until it gets a response. */
export type Kind = "acquire" | "release" | "renew" | "get"

/**
 * The outcome of an operation. `fail` definitely had no effect. `unknown` may take effect at any later time, or never.
 * `held` is an acquire that was rejected because another client held the lock. `not_holder` is a release or renewal of
 * a lock that the client does not hold.
 */
export type Result = "ok" | "held" | "not_holder" | "fail" | "unknown"

export interface Operation {
  readonly client: string
  readonly op: Kind
  /** The name of the lock. */
  readonly name: string
  /** The owner of the grant; for a `get`, that of the holder that it returned. */
  readonly owner: string
  /** The token of the grant; for a `get`, that of the holder, or null if the lock was free. */
  readonly token: number | null
  readonly result: Result
  /** The start and end in nanoseconds: from before the request was sent until after the response was read. */
  readonly start: number
  readonly end: number
  /**
   * For a successful acquire or renewal: the lease in the response, in milliseconds. The default is the value of
   * `--lease-ms`, or unlimited without that flag.
   */
  readonly leaseMs?: number
  /** For an acquire that was sent once: how long it would wait, in milliseconds. */
  readonly waitMs?: number
  /** For a renewal that changes the TTL: the new TTL in milliseconds. Only such a renewal can shorten a lease. */
  readonly ttlMs?: number
}

const results: Readonly<Record<Kind, ReadonlyArray<Result>>> = {
  acquire: ["ok", "held", "fail", "unknown"],
  release: ["ok", "not_holder", "fail", "unknown"],
  renew: ["ok", "not_holder", "fail", "unknown"],
  get: ["ok", "fail", "unknown"]
}

/** Parses a whole history. Throws on the first invalid line. */
export const parseHistory = (text: string): ReadonlyArray<Operation> => {
  const operations: Array<Operation> = []
  for (const [index, line] of text.split("\n").entries()) {
    if (line.trim() === "") continue
    try {
      operations.push(parseOperation(JSON.parse(line)))
    } catch (error) {
      throw new Error(`line ${index + 1}: ${error instanceof Error ? error.message : String(error)}`, { cause: error })
    }
  }
  return operations
}

const parseOperation = (line: unknown): Operation => {
  if (typeof line !== "object" || line === null) throw new Error("is not an object")
  const fields: { readonly [name: string]: unknown } = { ...line }
  const op = kindOf(fields["op"])
  const result = results[op].find((one) => one === fields["result"])
  if (result === undefined) {
    throw new Error(`result of ${op} is ${formatValue(fields["result"])}, not ${results[op].join(", ")}`)
  }
  const start = numberOf(fields, "start")
  const end = numberOf(fields, "end")
  if (end < start) throw new Error(`end ${end} is before start ${start}`)
  const token = fields["token"] === undefined || fields["token"] === null ? null : numberOf(fields, "token")
  if (token === null && op === "acquire" && result === "ok") throw new Error("a successful acquire must have a token")
  return {
    client: textOf(fields, "client"),
    op,
    name: textOf(fields, "name"),
    owner: fields["owner"] === undefined || fields["owner"] === null ? "" : textOf(fields, "owner"),
    token,
    result,
    start,
    end,
    ...optional(fields, "leaseMs"),
    ...optional(fields, "waitMs"),
    ...optional(fields, "ttlMs")
  }
}

const kindOf = (value: unknown): Kind => {
  if (value === "acquire" || value === "release" || value === "renew" || value === "get") return value
  throw new Error(`op is ${formatValue(value)}, not acquire, release, renew or get`)
}

type Fields = Readonly<Record<string, unknown>>

const textOf = (fields: Fields, name: string): string => {
  const value = fields[name]
  if (typeof value === "string") return value
  if (typeof value === "number") return String(value)
  throw new Error(`${name} is ${formatValue(value)}, not a string`)
}

const numberOf = (fields: Fields, name: string): number => {
  const value = fields[name]
  if (typeof value === "number" && Number.isFinite(value) && value >= 0) return value
  throw new Error(`${name} is ${formatValue(value)}, not a non-negative number`)
}

const optional = (fields: Fields, name: "leaseMs" | "ttlMs" | "waitMs") =>
  fields[name] === undefined || fields[name] === null ? {} : { [name]: numberOf(fields, name) }

const formatValue = (value: unknown): string => value === undefined ? "missing" : JSON.stringify(value)
