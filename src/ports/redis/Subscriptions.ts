/**
 * The pub/sub state of one connection. Only the Redis Sentinel channels for failover notifications are supported.
 */
import { overLimit, UnknownCommand } from "./Errors.ts"
import { Pushes, type Reply } from "./Reply.ts"
import type { CommandArgs } from "./Resp.ts"

const subscriptionsMax = 32

/** Recognizes Sentinel channels and patterns: `+switch-master`, `[-+]sdown`, or node-redis's `switch-master`. */
const isSentinelChannel = (channel: string): boolean => /^(\[[-+]+\]|[-+])[\w-]{0,64}\*?$|^switch-master$/.test(channel)

/** Matches a channel against a glob pattern. Supports only the patterns that `isSentinelChannel` accepts. */
const matches = (pattern: string, channel: string): boolean => {
  const [, signs = "", name = "", star] = /^\[?([-+]+?)(?:\]|(?<=^.))([\w-]*)(\*?)$/.exec(pattern) ?? []
  return signs.includes(channel[0]!) && (star === "*" ? channel.startsWith(name, 1) : channel.slice(1) === name)
}

export class Subscriptions {
  readonly #channels = new Set<string>()
  readonly #patterns = new Set<string>()

  get count(): number {
    return this.#channels.size + this.#patterns.size
  }

  /** Executes `SUBSCRIBE` or `PSUBSCRIBE`. */
  subscribe(command: string, names: CommandArgs): Pushes {
    if (!names.every(isSentinelChannel)) throw new UnknownCommand(command)
    const subscribed = this.#setFor(command)
    if (this.count + new Set(names.filter((name) => !subscribed.has(name))).size > subscriptionsMax) {
      throw overLimit(`${subscriptionsMax} subscriptions on one connection`)
    }
    return new Pushes(names.map((name) => {
      subscribed.add(name)
      return [command.toLowerCase(), name, this.count]
    }))
  }

  /** Executes `UNSUBSCRIBE` or `PUNSUBSCRIBE`. If no names are given, it removes all channels or all patterns. */
  unsubscribe(command: string, names: CommandArgs): Pushes {
    const subscribed = this.#setFor(command)
    const ended = names.length > 0 ? names : [...subscribed]
    if (ended.length === 0) return new Pushes([[command.toLowerCase(), null, this.count]])
    return new Pushes(ended.map((name) => {
      subscribed.delete(name)
      return [command.toLowerCase(), name, this.count]
    }))
  }

  clear(): void {
    this.#channels.clear()
    this.#patterns.clear()
  }

  messagesFor(channel: string, message: string): Pushes {
    const messages: Array<ReadonlyArray<Reply>> = this.#channels.has(channel) ? [["message", channel, message]] : []
    for (const pattern of this.#patterns) {
      if (matches(pattern, channel)) messages.push(["pmessage", pattern, channel, message])
    }
    return new Pushes(messages)
  }

  #setFor(command: string): Set<string> {
    return command.startsWith("P") ? this.#patterns : this.#channels
  }
}
