/**
 * A minimal RESP client, so that no client library affects the measurement. Commands are pipelined once per event loop
 * iteration, and only single-line replies are supported.
 */
import type { Socket } from "node:net"

/** A raw reply, such as `+OK` or `:1`. A bulk string omits its length. An empty string means that no reply arrived. */
export type RedisReply = string

export const nilReply: RedisReply = "$-1"

const encode = (args: ReadonlyArray<string>): string =>
  `*${args.length}\r\n${args.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join("")}`

export class RedisConnection {
  readonly #socket: Socket
  readonly #waiting: Array<(reply: RedisReply) => void> = []
  #out = ""
  #in = ""

  constructor(socket: Socket) {
    this.#socket = socket
    socket.setEncoding("latin1").on("data", (text: string) => this.#read(text))
    socket.on("close", () => this.#waiting.splice(0).forEach((onReply) => onReply("")))
  }

  send(args: ReadonlyArray<string>, onReply: (reply: RedisReply) => void): void {
    this.#waiting.push(onReply)
    if (this.#out === "") setImmediate(() => this.#flush())
    this.#out += encode(args)
  }

  #flush(): void {
    const out = this.#out
    this.#out = ""
    this.#socket.write(out)
  }

  #read(text: string): void {
    const lines = (this.#in + text).split("\r\n")
    this.#in = lines.pop() ?? ""
    for (const line of lines) if (!/^\$\d/.test(line)) this.#waiting.shift()?.(line)
  }
}
