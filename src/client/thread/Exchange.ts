/**
 * One renewal by the renewal thread, on a connection of its own. The client has encoded the request and decodes the
 * response. This module only finds the response, and tells whether another attempt is needed.
 */
import { on, once } from "node:events"
import { type IncomingMessage, request } from "node:http"
import { connect, type Socket } from "node:net"
import { connect as connectTls } from "node:tls"
import { ByteReader } from "../../data/ByteReader.ts"
import type { Credentials } from "../transport/Credentials.ts"
import { handshakeOptions, pinMismatch } from "../transport/TlsVerification.ts"
import type { HttpTarget, Lease, Reply, RpcTarget, Target } from "./Protocol.ts"

/** The limit of the client's own connections. */
const replyBytesMax = 16 * 1024 * 1024

/** Connects, and then sends the renewal if `maySend` still allows it. Returns null if it does not. Never rejects. */
export const exchange = async (
  target: Target,
  lease: Pick<Lease, "frame" | "json">,
  maySend: () => boolean,
  signal: AbortSignal
): Promise<Reply | null> => {
  let socket: Socket | undefined
  try {
    socket = await dial(target, target.verifiers, signal)
    if (!maySend()) return null
    return await ("url" in target ? overHttp(socket, target, lease.json) : overRpc(socket, target, lease.frame))
  } catch (thrown) {
    const error = signal.aborted ? new Error("no response") : thrown as NodeJS.ErrnoException
    // A message port copies only the standard properties of an error, and its cause may not be copyable.
    return { error: new Error(error.message), code: "code" in error ? error.code : undefined }
  } finally {
    socket?.destroy()
  }
}

export const isSuccess = (reply: Reply): boolean => {
  if ("frame" in reply) return verdictOf(reply.frame) === "renewed"
  return "status" in reply && reply.status === 200 && reply.body.includes(`"expiresInMs"`)
}

const dial = async (
  target: Target,
  [credentials, ...others]: ReadonlyArray<Credentials>,
  signal: AbortSignal
): Promise<Socket> => {
  const { host, port } = target
  if (credentials === undefined) return opened(connect({ host, port }), "connect", signal)
  try {
    const options = handshakeOptions(target, credentials, "url" in target ? "1.2" : "1.3")
    const tls = await opened(connectTls(options), "secureConnect", signal)
    const why = pinMismatch(tls, credentials)
    if (why === null) return tls
    tls.destroy()
    throw new Error(why)
  } catch (error) {
    if (others.length === 0 || signal.aborted) throw error
    return dial(target, others, signal)
  }
}

const opened = async <S extends Socket>(socket: S, event: string, signal: AbortSignal): Promise<S> => {
  signal.addEventListener("abort", () => socket.destroy(signal.reason))
  // An error event without a listener would end the thread.
  await once(socket.on("error", () => {}), event)
  return socket
}

/** Yields all bytes that have arrived so far, after each chunk. */
async function* received(stream: Socket | IncomingMessage): AsyncGenerator<Buffer> {
  let bytes = Buffer.alloc(0)
  for await (const [chunk] of on(stream, "data", { close: ["close"] })) {
    bytes = Buffer.concat([bytes, chunk])
    if (bytes.length > replyBytesMax) throw new Error("the response is too large")
    yield bytes
  }
}

const overHttp = async (socket: Socket, { headers, url }: HttpTarget, json: string): Promise<Reply> => {
  const { host, pathname: path } = new URL(`${url}/v1/sessions/renew`)
  // As in `CacheBypass`, a nonce in the form of whitespace keeps a cache from responding.
  const nonce = Math.floor(Math.random() * 2 ** 53).toString(2).replaceAll("0", " ").replaceAll("1", "\t")
  const sent = request({
    method: "POST",
    path,
    headers: { host, "content-type": "application/json", ...headers },
    createConnection: () => socket
  })
  const [response] = await once(sent.on("error", () => {}).end(json + nonce), "response") as [IncomingMessage]
  let body = ""
  for await (const bytes of received(response)) body = bytes.toString()
  return { status: response.statusCode!, body }
}

/** The lengths of the node's preamble and of a frame's header (see `Wire`). */
const preambleBytes = 8
const headerBytes = 4

const overRpc = async (socket: Socket, { preamble }: RpcTarget, renewal: Uint8Array): Promise<Reply> => {
  socket.write(Buffer.concat([preamble, renewal]))
  let at = preambleBytes
  for await (const bytes of received(socket)) {
    while (at + headerBytes <= bytes.length) {
      const end = at + headerBytes + bytes.readUInt32BE(at)
      if (end > bytes.length) break
      // A copy, because a message port would send the whole pool of small buffers.
      const frame = Uint8Array.from(bytes.subarray(at + headerBytes, end))
      if (verdictOf(frame) !== null) return { frame }
      at = end
    }
  }
  throw new Error("ended the connection")
}

/** The kind of a `SessionRenewed` without notices in `BatchCodec`. Other outcomes here use `SchemaBinary`. */
const plainRenewal = 3

/** The bytes with which `SchemaBinary` identifies `SessionRenewed` and `Failed`, after the value's length. */
const verdicts = new Map<string, Verdict>([["200a18169afc", "renewed"], ["200ad593aa4d", "failed"]])

type Verdict = "renewed" | "failed"

/** Finds the response among a frame's outcomes. Returns null if all are unsolicited. */
export const verdictOf = (frame: Uint8Array): Verdict | null => {
  const from = new ByteReader(frame)
  for (let left = frame.length === 0 ? 0 : from.count(); left > 0; left--) {
    if (from.byte() === plainRenewal) return "renewed"
    const value = from.bytes(from.count())
    const tagAt = value.findIndex((byte) => byte < 0x80) + 1
    const verdict = verdicts.get(Buffer.from(value.subarray(tagAt, tagAt + 6)).toString("hex"))
    if (verdict !== undefined) return verdict
  }
  return null
}
