/**
 * A Redis connection that keeps the type of each reply, and reconnects after `QUIT`.
 */
import { connect, type Socket } from "node:net"
import { encode } from "../support/RawRedis.ts"
import type { Words } from "./Generator.ts"

/** A reply with its type: the header line, such as `:1` or `$-1`, a bulk string after `$`, or an array. */
export type Reply = string | ReadonlyArray<Reply>

const decode = (text: string, start: number): readonly [Reply, number] | null => {
  const end = text.indexOf("\r\n", start)
  if (end < 0) return null
  const line = text.slice(start, end)
  const length = Number(line.slice(1))
  if (line[0] === "$" && length >= 0) {
    return text.length < end + length + 4 ? null : [`$=${text.slice(end + 2, end + 2 + length)}`, end + length + 4]
  }
  if (line[0] !== "*" || length < 0) return [line, end + 2]
  const items: Array<Reply> = []
  let at = end + 2
  while (items.length < length) {
    const item = decode(text, at)
    if (item === null) return null
    items.push(item[0])
    at = item[1]
  }
  return [items, at]
}

export class Link {
  readonly #port: number
  #socket: Socket | null = null
  readonly #pending: Array<(reply: Reply) => void> = []

  constructor(port: number) {
    this.#port = port
  }

  async send(commands: ReadonlyArray<Words>): Promise<ReadonlyArray<Reply>> {
    const replies = commands.map(() => new Promise<Reply>((resolve) => this.#pending.push(resolve)))
    this.#socket ??= this.#connect()
    this.#socket.write(commands.map(encode).join(""), "latin1")
    const all = await Promise.all(replies)
    if (commands.at(-1)?.[0] === "QUIT") this.close()
    return all
  }

  close(): void {
    this.#socket?.removeAllListeners("close").destroy()
    this.#socket = null
  }

  #connect(): Socket {
    let text = ""
    return connect(this.#port, "127.0.0.1").setNoDelay().setEncoding("latin1").on("error", () => {})
      .on("close", () => {
        this.#socket = null
        for (const resolve of this.#pending.splice(0)) resolve("(closed)")
      })
      .on("data", (chunk) => {
        text += String(chunk)
        for (let read = decode(text, 0); read !== null; read = decode(text, 0)) {
          text = text.slice(read[1])
          this.#pending.shift()?.(read[0])
        }
      })
  }
}
