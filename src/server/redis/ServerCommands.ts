/**
 * The answers to commands that ask for no lock: about the connection, and about this node.
 */
import { type Client, isPlainWord } from "./Client.ts"
import { type KeyCommand, keyCommands } from "./KeyCommands.ts"
import { NotOffered } from "./Errors.ts"
import { ok, Pairs, RedisError, type Reply, Status } from "./Reply.ts"
import { databaseIn, type Scripts, timeOf } from "./Scripts.ts"
import * as Standing from "./Topology.ts"

type Words = ReadonlyArray<string>

export interface Asked {
  readonly client: Client
  readonly scripts: Scripts
  readonly nowMillis: () => number
}

type Answer = (asked: Asked, args: Words) => Reply

const client: Answer = ({ client }, [part = "", first = "", second = ""]) => {
  switch (part.toUpperCase()) {
    case "ID":
      return client.id
    case "GETNAME":
      return client.name === "" ? null : client.name
    case "SETNAME":
      client.name = plain(first)
      return ok
    case "SETINFO":
      if (first.toUpperCase() === "LIB-NAME") client.library = plain(second)
      if (first.toUpperCase() === "LIB-VER") client.version = plain(second)
      return ok
    // A client would rely on what these promise, or read the answer.
    case "INFO":
    case "KILL":
    case "LIST":
    case "PAUSE":
    case "REPLY":
    case "TRACKING":
    case "UNBLOCK":
      throw new NotOffered(`CLIENT ${part}`)
    // Some clients do not connect if any other one fails, and none of them changes what a lock is.
    default:
      return ok
  }
}

const plain = (text: string): string => {
  if (!isPlainWord(text)) throw new RedisError("ERR Names cannot contain spaces, newlines or special characters.")
  return text
}

const script: Answer = ({ scripts }, [part = "", ...args]) => {
  switch (part.toUpperCase()) {
    case "LOAD":
      return scripts.load(args[0] ?? "")
    case "EXISTS":
      return args.map((sha) => Number(scripts.has(sha)))
    // Others may have loaded some of them.
    case "FLUSH":
      return ok
    default:
      throw new NotOffered(`SCRIPT ${part}`)
  }
}

const config: Answer = (_, [part = ""]) => {
  if (part.toUpperCase() !== "GET") throw new NotOffered(`CONFIG ${part}`)
  return new Pairs([])
}

const command: Answer = (_, [part, ...names]) => {
  switch (part?.toUpperCase()) {
    case undefined:
      return [...rows.values()]
    case "COUNT":
      return rows.size
    case "DOCS":
      return new Pairs([])
    case "INFO":
      return names.map((name) => rows.get(name.toLowerCase()) ?? null)
    default:
      throw new NotOffered(`COMMAND ${part}`)
  }
}

export const answers: Readonly<Record<string, Answer>> = {
  ASKING: () => ok,
  CLIENT: client,
  CLUSTER: ({ client }, [part = ""]) => Standing.cluster(client, part.toUpperCase()),
  COMMAND: command,
  CONFIG: config,
  ECHO: (_, [text = ""]) => text,
  INFO: () => Standing.info,
  PING: (_, [text]) => text ?? new Status("PONG"),
  READONLY: () => ok,
  READWRITE: () => ok,
  ROLE: () => ["master", 0, []],
  SCRIPT: script,
  SELECT: ({ client }, [database]) => {
    client.database = databaseIn(database)
    return ok
  },
  SENTINEL: ({ client }, [part = "", name]) => Standing.sentinel(client, part.toUpperCase(), name),
  TIME: ({ nowMillis }) => timeOf(nowMillis())
}

/** As `COMMAND` lists them. Clients of a cluster send only commands whose keys they find here. */
const rowOf = (name: string, arity: number, flags: Words, [first, last, step = 1]: KeyCommand["keys"]): Reply => [
  name.toLowerCase(),
  arity,
  flags.map((flag) => new Status(flag)),
  first,
  last,
  first > 0 ? step : 0,
  [],
  [],
  [],
  []
]

const withoutKeys = [...Object.keys(answers), "AUTH", "DISCARD", "EXEC", "HELLO", "MULTI", "QUIT", "RESET", "UNWATCH"]

const rows: ReadonlyMap<string, Reply> = new Map([
  ...Object.entries(keyCommands).map(([name, { arity, isReadOnly, keys }]) =>
    [name.toLowerCase(), rowOf(name, arity, [isReadOnly ? "readonly" : "write", "fast"], keys)] as const
  ),
  ...["EVAL", "EVALSHA"].map((name) =>
    [name.toLowerCase(), rowOf(name, -3, ["noscript", "movablekeys"], [0, 0])] as const
  ),
  ["watch", rowOf("WATCH", -2, ["noscript", "fast"], [1, -1])],
  ...withoutKeys.map((name) => [name.toLowerCase(), rowOf(name, -1, ["fast"], [0, 0])] as const)
])
