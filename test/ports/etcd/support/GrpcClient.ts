/**
 * A minimal gRPC client that sends exactly the messages it is given. It uses promises, because the differential test
 * makes hundreds of thousands of calls.
 */
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from "node:http2"
import { framed, headerBytes } from "../../../../src/ports/etcd/grpc/Call.ts"
import type { Message } from "../../../../src/ports/etcd/grpc/Protobuf.ts"

export interface Status {
  /** 0 is success, and -1 a call that ended without a status. */
  readonly status: number
  readonly message: string
}

export interface Result<Response> extends Status {
  /** The last response; null if there was none. */
  readonly answer: Response | null
}

export type Metadata = Readonly<Record<string, string>>

export class GrpcStream<Request, Response> {
  readonly responses: Array<Response> = []
  readonly ended: Promise<Status>
  readonly raw: ClientHttp2Stream
  readonly #encode: (request: Request) => Buffer
  #isEnded = false
  #wake = (): void => {}

  constructor(raw: ClientHttp2Stream, request: Message<unknown, Request>, response: Message<Response, never>) {
    this.raw = raw
    this.#encode = request.encode
    let buffered: Buffer = Buffer.alloc(0)
    let trailers: Readonly<Record<string, unknown>> = {}
    raw.on("response", (headers) => trailers = headers).on("trailers", (last) => trailers = last).on("error", () => {})
    raw.on("data", (chunk: Buffer) => {
      buffered = buffered.length === 0 ? chunk : Buffer.concat([buffered, chunk])
      while (buffered.length >= headerBytes && buffered.length >= headerBytes + buffered.readUInt32BE(1)) {
        const end = headerBytes + buffered.readUInt32BE(1)
        this.responses.push(response.decode(buffered.subarray(headerBytes, end)))
        buffered = buffered.subarray(end)
      }
      this.#wake()
    })
    raw.on("end", () => raw.writableEnded || raw.close())
    this.ended = new Promise((resolve) =>
      raw.on("close", () => {
        this.#isEnded = true
        this.#wake()
        const message = decodeURIComponent(String(trailers["grpc-message"] ?? ""))
        resolve({ status: Number(trailers["grpc-status"] ?? -1), message })
      })
    )
  }

  send(request: Request): this {
    this.raw.write(framed(this.#encode(request)))
    return this
  }

  /** Resolves to false if the call ends or the time passes before the condition holds. Only one caller may wait. */
  async until(condition: (responses: ReadonlyArray<Response>) => boolean, millis = 30_000): Promise<boolean> {
    if (condition(this.responses)) return true
    return await new Promise((resolve) => {
      const timer = setTimeout(resolve, millis, false)
      this.#wake = () => {
        const holds = condition(this.responses)
        if (!holds && !this.#isEnded) return
        clearTimeout(timer)
        resolve(holds)
      }
      this.#wake()
    })
  }

  cancel(): void {
    this.raw.close(constants.NGHTTP2_CANCEL)
  }
}

export class GrpcClient {
  readonly session: ClientHttp2Session
  /** Sent with every call. */
  metadata: Metadata = {}

  constructor(address: string, scheme: "http" | "https" = "http") {
    // The default memory limit of 10 MB would reset the calls of tests that send much at once.
    const options = { rejectUnauthorized: false, maxSessionMemory: 1_000 }
    this.session = connect(`${scheme}://${address}`, options).on("error", () => {})
  }

  /** A path without a leading slash is in the package `etcdserverpb`. */
  open<Request, Response>(
    path: string,
    request: Message<unknown, Request>,
    response: Message<Response, never>,
    metadata: Metadata = {}
  ): GrpcStream<Request, Response> {
    const full = path.startsWith("/") ? path : `/etcdserverpb.${path}`
    const headers = {
      ":method": "POST",
      ":path": full,
      "content-type": "application/grpc",
      te: "trailers",
      ...this.metadata,
      ...metadata
    }
    return new GrpcStream(this.session.request(headers), request, response)
  }

  async call<Request, Response>(
    path: string,
    requestType: Message<unknown, Request>,
    request: NoInfer<Request>,
    responseType: Message<Response, never>,
    metadata: Metadata = {},
    signal?: AbortSignal
  ): Promise<Result<Response>> {
    if (this.session.closed || this.session.destroyed) return { answer: null, status: -1, message: "" }
    const stream = this.open(path, requestType, responseType, metadata)
    stream.raw.end(framed(requestType.encode(request)))
    signal?.addEventListener("abort", () => stream.cancel())
    return { ...await stream.ended, answer: stream.responses.at(-1) ?? null }
  }

  close(): void {
    this.session.destroy()
  }
}
