/**
 * Redis commands for the connection, the script cache and the node. They access no locks and can be queued in a
 * transaction. A subcommand is listed under its full name, such as `CLIENT SETNAME`.
 */
import { checkName, type Client } from "./ClientState.ts"
import type { CpuBudget } from "./CpuBudget.ts"
import * as DiscoveryReplies from "./DiscoveryReplies.ts"
import { syntaxError, UnknownCommand, wrongArity } from "./Errors.ts"
import { defaultMasterName, type Failover, type Layout } from "./Failover.ts"
import { type KeyCommand, keyCommands } from "./KeyCommands.ts"
import { MapReply, ok, RedisError, type Reply, Status } from "./Reply.ts"
import type { CommandArgs } from "./Resp.ts"
import { parseDatabase, type ScriptCache, timeReply } from "./Scripts.ts"

export interface ServerContext {
  readonly client: Client
  readonly scripts: ScriptCache
  readonly failover: Failover
  readonly nowMillis: () => number
}

/** A command's arity, as in `COMMAND INFO`, and its handler. `args` excludes the command and subcommand names. */
type ServerCommand = readonly [
  arity: number,
  run: (context: ServerContext, args: CommandArgs, budget: CpuBudget) => Reply
]

const fromLayout = (reply: (layout: Layout) => Reply): ServerCommand[1] => ({ client, failover }) =>
  reply(failover.layout(client.local))

const forClusterClient = (reply: (layout: Layout) => Reply): ServerCommand[1] => ({ client, failover }) => {
  failover.noteClusterClient(client.caller.from)
  return reply(failover.layout(client.local))
}

const forMasterName =
  (reply: (layout: Layout, name: string) => Reply): ServerCommand[1] => ({ client, failover }, [name = ""]) => {
    failover.noteMasterName(name)
    return reply(failover.layout(client.local), name)
  }

const acknowledge = (): Reply => ok

const setInfo: ServerCommand[1] = ({ client }, [attribute = "", value = ""]) => {
  if (attribute.toUpperCase() === "LIB-NAME") client.library = checkName(value)
  else if (attribute.toUpperCase() === "LIB-VER") client.version = checkName(value)
  else throw new RedisError("ERR Unrecognized option")
  return ok
}

/** Checks the optional `SYNC` or `ASYNC` of a flush command. */
export const checkFlushMode = (args: CommandArgs): void => {
  if (args.length > 1 || !/^A?SYNC$/i.test(args[0] ?? "SYNC")) throw syntaxError
}

const serverCommands: ReadonlyMap<string, ServerCommand> = new Map(Object.entries<ServerCommand>({
  ASKING: [1, acknowledge],
  READONLY: [1, acknowledge],
  READWRITE: [1, acknowledge],
  ECHO: [2, (_, [text = ""]) => text],
  PING: [-1, (_, [text, extra]) => extra === undefined ? text ?? new Status("PONG") : wrongArity("PING")],
  TIME: [1, ({ nowMillis }) => timeReply(nowMillis())],
  SELECT: [2, ({ client }, [database]) => {
    client.database = parseDatabase(database)
    return ok
  }],
  // Outside a transaction, the dispatcher also forgets the watched keys.
  UNWATCH: [1, acknowledge],

  "CLIENT ID": [2, ({ client }) => client.id],
  "CLIENT GETNAME": [2, ({ client }) => client.name === "" ? null : client.name],
  "CLIENT SETNAME": [3, ({ client }, [name = ""]) => {
    client.name = checkName(name)
    return ok
  }],
  "CLIENT SETINFO": [4, setInfo],
  // Clients send these when they connect. None of them affects locks.
  "CLIENT CAPA": [-3, acknowledge],
  "CLIENT MAINT_NOTIFICATIONS": [-3, acknowledge],
  "CLIENT NO-EVICT": [3, acknowledge],
  "CLIENT NO-TOUCH": [3, acknowledge],
  "CLIENT UNPAUSE": [2, acknowledge],

  "SCRIPT LOAD": [3, ({ scripts }, [source = ""], budget) => scripts.load(source, budget)],
  "SCRIPT EXISTS": [-3, ({ scripts }, args) => args.map((sha) => Number(scripts.has(sha)))],
  "SCRIPT FLUSH": [-2, ({ scripts }, args) => {
    checkFlushMode(args)
    scripts.flush()
    return ok
  }],

  "CONFIG GET": [-3, () => new MapReply([])],
  COMMAND: [1, () => [...commandTable.values()]],
  "COMMAND COUNT": [2, () => commandTable.size],
  "COMMAND DOCS": [-2, () => new MapReply([])],
  "COMMAND INFO": [
    -2,
    (_, args) =>
      args.length === 0 ? [...commandTable.values()] : args.map((name) => commandTable.get(name.toUpperCase()) ?? null)
  ],

  INFO: [-1, ({ client, failover }) => DiscoveryReplies.info(client, failover.layout(client.local))],
  ROLE: [1, fromLayout(DiscoveryReplies.role)],
  "CLUSTER INFO": [2, fromLayout(DiscoveryReplies.clusterInfo)],
  "CLUSTER MYID": [2, fromLayout(({ self }) => self.id)],
  "CLUSTER KEYSLOT": [3, (_, [key = ""]) => DiscoveryReplies.slotOf(key)],
  "CLUSTER NODES": [2, forClusterClient(DiscoveryReplies.clusterNodes)],
  "CLUSTER SHARDS": [2, forClusterClient(DiscoveryReplies.clusterShards)],
  "CLUSTER SLOTS": [2, forClusterClient(DiscoveryReplies.clusterSlots)],
  "SENTINEL CKQUORUM": [3, fromLayout(DiscoveryReplies.sentinelCheckQuorum)],
  "SENTINEL GET-MASTER-ADDR-BY-NAME": [3, forMasterName(DiscoveryReplies.sentinelMasterAddress)],
  "SENTINEL MASTER": [3, forMasterName(DiscoveryReplies.sentinelMaster)],
  "SENTINEL MASTERS": [2, fromLayout((layout) => [DiscoveryReplies.sentinelMaster(layout, defaultMasterName)])],
  "SENTINEL MYID": [2, fromLayout(({ self }) => self.id)],
  "SENTINEL REPLICAS": [3, fromLayout(DiscoveryReplies.sentinelReplicas)],
  "SENTINEL SLAVES": [3, fromLayout(DiscoveryReplies.sentinelReplicas)],
  "SENTINEL SENTINELS": [3, fromLayout(DiscoveryReplies.sentinelSentinels)]
}))

const containers: ReadonlySet<string> = new Set(
  [...serverCommands.keys()].filter((name) => name.includes(" ")).map((name) => name.split(" ")[0]!)
)

/** Looks up a server command by name and subcommand. Throws if the command is unknown. */
export const findServerCommand = (words: CommandArgs) => {
  const name = words[0]!.toUpperCase()
  const nameLength = containers.has(name) && words.length > 1 ? 2 : 1
  const fullName = words.slice(0, nameLength).join(" ")
  const found = words[0]!.includes(" ") ? undefined : serverCommands.get(fullName.toUpperCase())
  if (found !== undefined) return { arity: found[0], run: found[1], args: words.slice(nameLength) }
  throw containers.has(name) && nameLength === 1 ? wrongArity(name) : new UnknownCommand(fullName)
}

export const scriptCommands: ReadonlySet<string> = new Set(["EVAL", "EVALSHA", "EVAL_RO", "EVALSHA_RO"])

/** The arities of the commands that the dispatcher implements. */
export const connectionCommands: ReadonlyMap<string, number> = new Map(Object.entries({
  AUTH: -2,
  DISCARD: 1,
  EXEC: 1,
  FLUSHALL: -1,
  FLUSHDB: -1,
  HELLO: -1,
  MULTI: 1,
  PSUBSCRIBE: -2,
  PUNSUBSCRIBE: -1,
  QUIT: -1,
  RESET: 1,
  SUBSCRIBE: -2,
  UNSUBSCRIBE: -1,
  WATCH: -2
}))

const row = (
  name: string,
  arity: number,
  flags: CommandArgs,
  [first, last, step = 1]: KeyCommand["keys"] = [0, 0, 0]
) =>
  [name, [name.toLowerCase(), arity, flags.map((flag) => new Status(flag)), first, last, step, [], [], [], []]] as const

/** The reply to `COMMAND`. Redis Cluster clients send a command only if this table lists its key positions. */
const commandTable: ReadonlyMap<string, Reply> = new Map<string, Reply>([
  ...[...containers].map((name) => row(name, -2, ["fast"])),
  ...[...serverCommands].filter(([name]) => !name.includes(" ")).map(([name, [arity]]) => row(name, arity, ["fast"])),
  ...[...connectionCommands].map(([name, arity]) =>
    row(name, arity, ["noscript", "fast"], name === "WATCH" ? [1, -1] : undefined)
  ),
  ...[...scriptCommands].map((name) => row(name, -3, ["noscript", "movablekeys"])),
  ...[...keyCommands].map(([name, { arity, isReadOnly, keys }]) =>
    row(name, arity, [isReadOnly ? "readonly" : "write", "fast"], keys)
  )
])
