/**
 * A minimal RESP client, so that no client library affects the measurement. Commands are pipelined once per event loop
 * iteration, and only single-line replies are supported.
 */
import type { Socket } from "node:net"

/** A raw reply, such as `+OK` or `:1`. A bulk string omits its length. An empty string means that no reply arrived. */
export type Answer = string

export const nothing: Answer = "$-1"

const written = (words: ReadonlyArray<string>): string =>
  `*${words.length}\r\n${words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join("")}`

export class RedisConnection {
  readonly #socket: Socket
  readonly #waiting: Array<(answer: Answer) => void> = []
  #out = ""
  #in = ""

  constructor(socket: Socket) {
    this.#socket = socket
    socket.setEncoding("latin1").on("data", (text: string) => this.#read(text))
    socket.on("close", () => this.#waiting.splice(0).forEach((answered) => answered("")))
  }

  send(words: ReadonlyArray<string>, answered: (answer: Answer) => void): void {
    this.#waiting.push(answered)
    if (this.#out === "") setImmediate(() => this.#flush())
    this.#out += written(words)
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
