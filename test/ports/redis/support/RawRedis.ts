/**
 * A minimal Redis client that exposes the wire protocol. An error reply is a string that starts with a dash.
 */
import { Effect, type Scope } from "effect"
import { connect } from "node:net"
import { connect as connectTls } from "node:tls"

export type WireReply = number | string | null | ReadonlyArray<WireReply> | { readonly [name: string]: WireReply }

export interface RawRedis {
  /** Sends one command and returns its reply. */
  readonly ask: (...words: ReadonlyArray<string | number>) => Effect.Effect<WireReply>
  /** Sends a pipeline and returns its replies. */
  readonly askAll: (commands: ReadonlyArray<ReadonlyArray<string | number>>) => Effect.Effect<ReadonlyArray<WireReply>>
  readonly write: (bytes: string) => void
  /** The next reply; null if the server has closed the connection. */
  readonly next: Effect.Effect<WireReply>
  readonly close: () => void
}

export const encode = (words: ReadonlyArray<string | number>): string =>
  `*${words.length}\r\n${words.map((word) => `$${String(word).length}\r\n${word}\r\n`).join("")}`

export interface Target {
  readonly host?: string
  readonly port: number
  /** The certificate is not verified. */
  readonly isEncrypted?: boolean
}

export const open = (to: Target): Effect.Effect<RawRedis, never, Scope.Scope> =>
  Effect.acquireRelease(Effect.sync(() => connection(to)), ({ close }) => Effect.sync(close))

const connection = ({ isEncrypted = false, ...to }: Target): RawRedis => {
  const opened = isEncrypted ? connectTls({ ...to, rejectUnauthorized: false }) : connect(to)
  const socket = opened.setNoDelay(true).setEncoding("latin1")
  const received: Array<WireReply> = []
  const waiting: Array<(reply: WireReply) => void> = []
  let text = ""
  let isOver = false
  const deliver = (reply: WireReply) => {
    const first = waiting.shift()
    if (first === undefined) received.push(reply)
    else first(reply)
  }
  socket.on("data", (data) => {
    text += String(data)
    for (let read = decode(text, 0); read !== null; read = decode(text, 0)) {
      text = text.slice(read[1])
      deliver(read[0])
    }
  })
  socket.on("error", () => {})
  socket.on("close", () => {
    isOver = true
    while (waiting.length > 0) deliver(null)
  })
  const next = Effect.callback<WireReply>((resume) => {
    if (received.length > 0 || isOver) return resume(Effect.succeed(received.shift() ?? null))
    waiting.push((reply) => resume(Effect.succeed(reply)))
  })
  const write = (bytes: string) => void socket.write(bytes, "latin1")
  const askAll: RawRedis["askAll"] = (commands) =>
    Effect.suspend(() => {
      write(commands.map(encode).join(""))
      return Effect.forEach(commands, () => next)
    })
  return {
    askAll,
    ask: (...words) => Effect.map(askAll([words]), ([reply = null]) => reply),
    write,
    next,
    close: () => void socket.destroy()
  }
}

type Read = readonly [reply: WireReply, end: number] | null

/** Null if the reply is incomplete. */
export const decode = (text: string, start: number): Read => {
  const end = text.indexOf("\r\n", start)
  if (end < 0) return null
  const line = text.slice(start + 1, end)
  switch (text[start]) {
    case "_":
      return [null, end + 2]
    case ":":
      return [Number(line), end + 2]
    case "-":
      return [`-${line}`, end + 2]
    case "$": {
      const length = Number(line)
      if (length < 0) return [null, end + 2]
      return text.length < end + 4 + length ? null : [text.slice(end + 2, end + 2 + length), end + 4 + length]
    }
    case ">":
    case "*":
      return line === "-1" ? [null, end + 2] : decodeList(text, end + 2, Number(line))
    case "%": {
      const list = decodeList(text, end + 2, 2 * Number(line))
      if (list === null) return null
      const words = list[0] as ReadonlyArray<WireReply>
      const pairs = words.flatMap((name, at) => at % 2 === 0 ? [[String(name), words[at + 1] ?? null] as const] : [])
      return [Object.fromEntries(pairs), list[1]]
    }
    default:
      return [line, end + 2]
  }
}

const decodeList = (text: string, start: number, length: number): Read => {
  const list: Array<WireReply> = []
  let at = start
  while (list.length < length) {
    const read = decode(text, at)
    if (read === null) return null
    list.push(read[0])
    at = read[1]
  }
  return [list, at]
}
