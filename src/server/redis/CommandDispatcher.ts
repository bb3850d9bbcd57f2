/**
 * What the commands of one client of the Redis port do: its login, its transaction, and all others by their plans.
 */
import { Effect } from "effect"
import type { Asked } from "./ServerCommands.ts"
import { Keyspace, tokenPrefix } from "./Keyspace.ts"
import type { Picture } from "./TransactionView.ts"
import { keysIn, type Plan, planOf } from "./Plan.ts"
import { type Messages, ok, RedisError, type Reply, Status } from "./Reply.ts"
import type { Command, Protocol } from "./Resp.ts"
import * as Standing from "./Topology.ts"
import { type Ground, locksMax, tooManyLocks, transact } from "./Transaction.ts"

/** Steps that use the same key run one after the other, all others side by side. */
export interface Step {
  readonly keys: ReadonlyArray<string>
  readonly reply: Effect.Effect<Reply | Messages, RedisError>
  /** The commands behind it depend on it. */
  readonly isFirst?: true
  /** The connection ends with the reply. */
  readonly isLast?: true
}

export interface TalkOptions extends Asked {
  readonly ground: Ground
  /** Makes the client the owner of this access key, or says why not. */
  readonly authenticate: (key: string) => Effect.Effect<void, RedisError>
  /** Whether the cluster refuses the client everything. */
  readonly isStranger: () => boolean
}

interface Watched {
  readonly database: number
  readonly key: string
  /** Null if nobody held the lock. */
  readonly token: string | null
}

/** Browsers send these words to any port, if a page asks them to. */
const wordsOfHttp = new Set(["POST", "HOST:"])

const beforeLogin = new Set(["AUTH", "HELLO", "QUIT", "RESET"])

const queuedMax = 1_000

export class Talk {
  readonly #options: TalkOptions
  /** Each lock once, as it was when it was first watched. */
  #watched: ReadonlyArray<Watched> = []
  /** The commands of an open transaction; null if there is none. */
  #queue: Array<Plan> | null = null
  #isSpoilt = false

  constructor(options: TalkOptions) {
    this.#options = options
  }

  /** Null if the connection has to end without a word. */
  take(command: Command): Step | null {
    const { client } = this.#options
    for (const end of client.waits) end()
    const step = this.#step(command)
    if (step === null) return null
    client.underWay += 1
    return { ...step, reply: Effect.ensuring(step.reply, Effect.sync(() => client.underWay -= 1)) }
  }

  #step(command: Command): Step | null {
    if (command === null) return refused(tooLong)
    const name = (command[0] ?? "").toUpperCase()
    if (wordsOfHttp.has(name)) return null
    try {
      if (!beforeLogin.has(name) && this.#options.isStranger()) throw loginNeeded
      return this.#stepOf(name, command)
    } catch (error) {
      if (!(error instanceof RedisError)) throw error
      if (this.#queue !== null) this.#isSpoilt = true
      return refused(error)
    }
  }

  #stepOf(name: string, command: ReadonlyArray<string>): Step {
    const [, ...args] = command
    switch (name) {
      case "AUTH":
        return { keys: [], isFirst: true, reply: Effect.as(this.#options.authenticate(args.at(-1) ?? ""), ok) }
      case "HELLO":
        return { keys: [], isFirst: true, reply: this.#hello(args) }
      case "QUIT":
        return { ...said(ok), isLast: true }
      case "RESET":
        this.#endTransaction()
        return this.#reset()
      case "MULTI":
        if (this.#queue !== null) throw new RedisError("ERR MULTI calls can not be nested")
        this.#queue = []
        return said(ok)
      case "DISCARD":
        if (this.#queue === null) throw new RedisError("ERR DISCARD without MULTI")
        this.#endTransaction()
        return said(ok)
      case "EXEC":
        return this.#exec()
      case "WATCH":
        return this.#watch(args)
      case "UNWATCH":
        this.#watched = []
        return said(ok)
      case "PSUBSCRIBE":
      case "SUBSCRIBE":
        return said(Standing.subscribe(name, args))
      default:
        return this.#plan(planOf(this.#options, command))
    }
  }

  /** The next user of the connection begins anew, without a key. */
  #reset(): Step {
    const { client } = this.#options
    Object.assign(client, { caller: { ...client.caller, key: null }, protocol: 2, database: 0, name: "" })
    return said(new Status("RESET"))
  }

  #plan(plan: Plan): Step {
    if (this.#queue === null) return this.#stepFor(plan)
    if (this.#queue.length === queuedMax) throw new RedisError(`ERR A transaction has ${queuedMax} commands at most.`)
    this.#queue.push(plan)
    return said(new Status("QUEUED"))
  }

  #stepFor({ keys, program }: Plan): Step {
    return { keys, reply: transact(this.#options.ground, program) }
  }

  #hello(args: ReadonlyArray<string>): Effect.Effect<Reply, RedisError> {
    const { client } = this.#options
    const asked = helloOf(args, client.protocol)
    if (asked instanceof RedisError) return Effect.fail(asked)
    const login = asked.key === null ? Effect.void : this.#options.authenticate(asked.key)
    return Effect.flatMap(login, () => {
      if (this.#options.isStranger()) return Effect.fail(loginNeeded)
      client.name = asked.name ?? client.name
      client.protocol = asked.protocol
      return Effect.succeed(Standing.hello(client))
    })
  }

  #endTransaction(): void {
    this.#queue = null
    this.#isSpoilt = false
    this.#watched = []
  }

  #watch(named: ReadonlyArray<string>): Step {
    if (this.#queue !== null) throw new RedisError("ERR WATCH inside MULTI is not allowed")
    const { client: { database }, ground } = this.#options
    const isKnown = (key: string) => this.#watched.some((one) => one.database === database && one.key === key)
    const keys = [...new Set(named)].filter((key) => !isKnown(key))
    if (this.#watched.length + keys.length > locksMax) throw tooManyLocks()
    const look = (picture: Picture) => keys.map((key) => tokenOf(picture, { database, key }))
    const reply = Effect.map(transact(ground, look), (tokens) => {
      const known = tokens as ReadonlyArray<string | null>
      this.#watched = [...this.#watched, ...keys.map((key, at) => ({ database, key, token: known[at] ?? null }))]
      return ok
    })
    return { keys: keysIn(database, keys), isFirst: true, reply }
  }

  /** All commands see the locks at the same moment, if the watched ones still have the tokens that they had. */
  #exec(): Step {
    const [queue, watched, isSpoilt] = [this.#queue, this.#watched, this.#isSpoilt]
    if (queue === null) throw new RedisError("ERR EXEC without MULTI")
    this.#endTransaction()
    if (isSpoilt) return refused(new RedisError("EXECABORT Transaction discarded because of previous errors."))
    return this.#stepFor({
      keys: [...watched.flatMap(({ database, key }) => keysIn(database, [key])), ...queue.flatMap(({ keys }) => keys)],
      program: (picture) =>
        watched.some((one) => tokenOf(picture, one) !== one.token)
          ? null
          : queue.map(({ program }) => orError(() => program(picture)))
    })
  }
}

const tooLong = new RedisError("ERR The command is too long. Holdfast keeps locks and is no cache.")

const loginNeeded = new RedisError("NOAUTH Authentication required: the password is an access key of Holdfast.")

const refused = (error: RedisError): Step => ({ keys: [], reply: Effect.fail(error) })

const said = (reply: Reply | Messages): Step => ({ keys: [], reply: Effect.succeed(reply) })

const tokenOf = (picture: Picture, { database, key }: Pick<Watched, "database" | "key">): string | null =>
  new Keyspace(picture, database).value(tokenPrefix + key)

const orError = (run: () => Reply): Reply => {
  try {
    return run()
  } catch (error) {
    if (error instanceof RedisError) return error
    throw error
  }
}

interface Hello {
  readonly protocol: Protocol
  readonly key: string | null
  readonly name: string | null
}

const helloOf = ([version, ...args]: ReadonlyArray<string>, present: Protocol): Hello | RedisError => {
  if (version !== undefined && version !== "2" && version !== "3") {
    return new RedisError("NOPROTO unsupported protocol version")
  }
  let hello: Hello = { protocol: version === undefined ? present : version === "3" ? 3 : 2, key: null, name: null }
  const words = args.values()
  for (const word of words) {
    const option = word.toUpperCase()
    // The name of the user does not count: the key says who it is.
    if (option === "AUTH") words.next()
    const value = words.next().value
    if (value === undefined || (option !== "AUTH" && option !== "SETNAME")) {
      return new RedisError("ERR Syntax error in HELLO")
    }
    hello = option === "AUTH" ? { ...hello, key: value } : { ...hello, name: value }
  }
  return hello
}
