/**
 * The requests to the log thread and its responses. The thread handles one request at a time.
 *
 * A request is passed in shared memory, which costs a quarter as much as a message. The files in this folder do not
 * import Effect, which would double the thread's memory and startup time.
 */
import type { StoreId } from "../../../raft/Membership.ts"
import type { EntryRow } from "../Row.ts"

/** The values of a row, in the order of its table's columns. */
type Values = ReadonlyArray<number | string | null>

/** Everything that a write changes besides appending entries. */
export interface Metadata {
  readonly boot: Values | null
  readonly hardState: Values | null
  /** Stored entries after this index are deleted before the append. */
  readonly cutAfter: number | null
  readonly start: Values | null
  readonly peers: ReadonlyArray<Values>
  /** How many of the most recently written peers are kept. */
  readonly peersMax: number
}

export interface Write {
  readonly _tag: "Write"
  readonly sequence: number
  readonly rows: ReadonlyArray<EntryRow>
  readonly metadata: Metadata | null
}

export type Request =
  | { readonly _tag: "Open"; readonly dataDir: string; readonly storeId: StoreId }
  | Write
  | { readonly _tag: "Row"; readonly index: number }
  | { readonly _tag: "CheckWal" }
  /** Creates a new log file, which receives the following writes. Any failure discards the file. */
  | { readonly _tag: "BeginRewrite"; readonly schema: string }
  /** Durably makes the new file the log, and closes the old file. `Open` must follow. */
  | { readonly _tag: "CommitRewrite"; readonly sequence: number }
  | { readonly _tag: "Close" }

/** An exception from Node or SQLite. A message between threads would drop the error's own properties. */
export interface Failure {
  readonly thrown: Error
  readonly properties: object
  /** Whether a sync failed. The disk's contents are then unknown, whatever the error says. */
  readonly isSync: boolean
  /** Whether only the new file of a rewrite is affected, which has been discarded. */
  readonly isRewrite?: boolean
}

export type Result = null | { readonly row: EntryRow | undefined } | { readonly corruption: string | null }

export type Response = Result | { readonly failure: Failure }

/** The size of the buffer for requests. A larger request gets a buffer of its own. */
export const bufferBytes = 1_048_576

/** A request is a sequence of 64-bit numbers, followed by the payloads of its rows and by its other fields as JSON. */
const [headerNumbers, rowNumbers] = [3, 7]

export class RequestBuffer {
  readonly memory: SharedArrayBuffer
  readonly #numbers: Float64Array
  readonly #bytes: Buffer

  constructor(memory: SharedArrayBuffer) {
    this.memory = memory
    this.#numbers = new Float64Array(memory, 0, Math.floor(memory.byteLength / 8))
    this.#bytes = Buffer.from(memory)
  }

  /** Encodes the request into this buffer, or into a new one if it does not fit. Returns the buffer that was used. */
  encode(request: Request): RequestBuffer {
    const isWrite = request._tag === "Write"
    const rows = isWrite ? request.rows : []
    const json = isWrite && request.metadata === null ? "" : JSON.stringify({ ...request, rows: undefined })
    let offset = 8 * (headerNumbers + rowNumbers * rows.length)
    const bytes = rows.reduce((sum, row) => sum + row[4].length, offset + 3 * json.length)
    if (bytes > this.#bytes.length) return new RequestBuffer(new SharedArrayBuffer(bytes)).encode(request)
    const numbers = this.#numbers
    let at = headerNumbers
    for (const row of rows) {
      for (let column = 0; column < rowNumbers; column++) {
        numbers[at++] = column === payloadColumn ? row[payloadColumn].length : row[column] as number
      }
      this.#bytes.set(row[payloadColumn], offset)
      offset += row[payloadColumn].length
    }
    numbers[0] = isWrite ? request.sequence : 0
    numbers[1] = rows.length
    numbers[2] = json === "" ? 0 : this.#bytes.write(json, offset)
    return this
  }

  /** The payloads of the returned rows are views of this buffer, and are valid until the response is sent. */
  decode(): Request {
    const n = this.#numbers
    const end = headerNumbers + rowNumbers * n[1]!
    const rows: Array<EntryRow> = []
    let offset = 8 * end
    for (let at = headerNumbers; at < end; at += rowNumbers) {
      const payload = new Uint8Array(this.memory, offset, n[at + payloadColumn])
      rows.push([n[at]!, n[at + 1]!, n[at + 2]!, n[at + 3]!, payload, n[at + 5]!, n[at + 6]!])
      offset += payload.length
    }
    if (n[2] === 0) return { _tag: "Write", sequence: n[0]!, rows, metadata: null }
    const request: Request = JSON.parse(this.#bytes.toString("utf8", offset, offset + n[2]!))
    return request._tag === "Write" ? { ...request, rows } : request
  }
}

const payloadColumn = 4

/** The memory that the thread receives at its start. */
export interface Shared {
  /** Holds one of `signals`. The main thread sets it, and the log thread resets it when it takes the request. */
  readonly signal: Int32Array<SharedArrayBuffer>
  readonly memory: SharedArrayBuffer
}

export const signals = { idle: 0, requestInBuffer: 1, requestInMessage: 2 } as const
