/**
 * Executes the commands of one connection, and keeps the state that spans commands: authentication, the open
 * transaction, watched keys and subscriptions.
 */
import { Effect } from "effect"
import { withCredential } from "../../server/access/Caller.ts"
import type { Pacer } from "../CpuPacer.ts"
import { transactBatch } from "./Batch.ts"
import { checkName } from "./ClientState.ts"
import type { CpuBudget } from "./CpuBudget.ts"
import * as DiscoveryReplies from "./DiscoveryReplies.ts"
import {
  checkArity,
  orErrorReply,
  overLimit,
  parseInteger,
  Rejection,
  syntaxError,
  UnknownCommand,
  unsupported
} from "./Errors.ts"
import type { Flush } from "./FlushDb.ts"
import { keyCommands, keysOf, unconditionalWrite } from "./KeyCommands.ts"
import { nullArray, ok, type Pushes, RedisError, type Reply, Status } from "./Reply.ts"
import { type Command, type CommandArgs, oversized, type Protocol } from "./Resp.ts"
import { runScript } from "./Scripts.ts"
import {
  checkFlushMode,
  connectionCommands,
  findServerCommand,
  scriptCommands,
  type ServerContext
} from "./ServerCommands.ts"
import { Subscriptions } from "./Subscriptions.ts"
import { type Backend, type CommandTurn, type Program, transact } from "./Transaction.ts"
import { Keyspace, locksMax, tooManyLocks, TransactionView } from "./TransactionView.ts"

export interface DispatcherContext extends ServerContext {
  readonly backend: Backend
  readonly pacer: Pacer
  /** Implements `FLUSHDB` and `FLUSHALL`. Null unless the node runs under `holdfast dev`. */
  readonly flush: Flush | null
  /** Authenticates the connection as the account that owns the access key. */
  readonly authenticate: (key: string) => Effect.Effect<void, Rejection>
  readonly needsAuthentication: () => boolean
  readonly onRejection: (command: string, rejection: Rejection) => void
}

type Response = Effect.Effect<Reply | Pushes, RedisError>

/** Compiles a validated command. Call it only once: commands such as `SELECT` take effect during compilation. */
type Compile = (budget: CpuBudget) => Program

/** A validated command that can share a commit with its neighbors. */
export interface Prepared {
  readonly name: string
  readonly program: Program
}

interface OpenTransaction {
  readonly commands: Array<Compile>
  bytes: number
  /** Whether a command failed to be queued, in which case `EXEC` will fail. */
  isAborted: boolean
  isBatchable: boolean
}

const queuedCommandsMax = 1_000
const queuedBytesMax = 1024 * 1024

/** The estimated memory of a subscription, or of a watched lock without its name. */
const entryBytes = 128

/** Estimates a command's memory usage in bytes. */
export const sizeOf = (words: CommandArgs): number => words.reduce((bytes, word) => bytes + word.length + 24, 0)

const beforeAuthentication = new Set(["AUTH", "HELLO", "QUIT", "RESET"])
const inTransaction = new Set(["DISCARD", "EXEC", "MULTI", "QUIT", "RESET", "WATCH"])
const whileSubscribed = new Set(["PSUBSCRIBE", "PUNSUBSCRIBE", "QUIT", "RESET", "SUBSCRIBE", "UNSUBSCRIBE"])

/** Whether a command leaves the client's state unchanged, so that it can be executed ahead of its commit. */
const isStateless = (name: string): boolean =>
  keyCommands.has(name) || scriptCommands.has(name) || name === "PING" || name === "ECHO"

export class CommandDispatcher {
  readonly subscriptions = new Subscriptions()
  readonly #context: DispatcherContext
  /** The version of each watched lock when it was first watched. */
  #watched = new Map<string, string>()
  #watchedNameBytes = 0
  #transaction: OpenTransaction | null = null

  constructor(context: DispatcherContext) {
    this.#context = context
  }

  /** An estimate of the memory that the connection keeps between commands. */
  get retainedBytes(): number {
    const { library, name, version } = this.#context.client
    const entries = this.#watched.size + this.subscriptions.count
    return (this.#transaction?.bytes ?? 0) + name.length + library.length + version.length + entries * entryBytes +
      this.#watchedNameBytes
  }

  /**
   * Validates a command for `executeBatch`, possibly before the earlier commands have completed. Returns null and does
   * nothing if the command must run alone. No later command may be prepared until that command has completed.
   */
  prepare(command: Command): Prepared | null {
    if (command === oversized) return null
    const name = command[0]!.toUpperCase()
    if (!this.#isBatchable(name)) return null
    try {
      this.#admit(name, command)
      return { name, program: this.#programFor(name, command) }
    } catch (error) {
      if (!(error instanceof RedisError)) throw error
      const reply = this.#abortTransaction(name, error)
      return { name, program: () => reply }
    }
  }

  #isBatchable(name: string): boolean {
    const transaction = this.#transaction
    if (this.subscriptions.count > 0) return false
    if (transaction === null) return name === "MULTI" || isStateless(name)
    return name === "EXEC" ? transaction.isBatchable && this.#watched.size === 0 : !connectionCommands.has(name)
  }

  /** Executes at least the first command, and returns the replies. The other commands have had no effect. */
  executeBatch(commands: ReadonlyArray<Prepared>, turn: CommandTurn): Effect.Effect<ReadonlyArray<Reply>> {
    const alone = () =>
      Effect.match(this.#transact(commands[0]!.program, turn), {
        onFailure: Array.of<Reply>,
        onSuccess: Array.of<Reply>
      })
    const { backend, pacer } = this.#context
    const replies = commands.length === 1 ? alone() : Effect.filterOrElse(
      transactBatch({ backend, pacer }, commands.map(({ program }) => program)),
      ({ length }) => length > 0,
      alone
    )
    return Effect.map(replies, (all) => all.map((reply, at) => this.#report(commands[at]!.name, reply)))
  }

  /** Executes one command. A Redis error does not fail the effect: it is returned as the reply. */
  execute(command: Command, turn: CommandTurn): Effect.Effect<Reply | Pushes> {
    const name = command === oversized ? "other" : command[0]!.toUpperCase()
    const response = Effect.suspend((): Response => {
      try {
        if (command === oversized) throw commandTooLong
        return this.#dispatch(name, command, turn)
      } catch (error) {
        if (!(error instanceof RedisError)) throw error
        return Effect.fail(this.#abortTransaction(name, error))
      }
    })
    return response.pipe(Effect.catch((error) => Effect.succeed(this.#report(name, error))))
  }

  #report(name: string, reply: Reply): Reply {
    if (reply instanceof Rejection) this.#context.onRejection(name, reply)
    return reply
  }

  /** Aborts the open transaction, if any, after a command fails validation. Redis does the same. */
  #abortTransaction(name: string, error: RedisError): RedisError {
    if (name !== "EXEC") {
      if (this.#transaction !== null) this.#transaction.isAborted = true
      return error
    }
    this.#endTransaction()
    return error instanceof Rejection
      ? error
      : new RedisError(`EXECABORT Transaction discarded because of: ${error.message}`)
  }

  #admit(name: string, words: CommandArgs): void {
    if (!beforeAuthentication.has(name) && this.#context.needsAuthentication()) throw authenticationRequired
    const arity = connectionCommands.get(name)
    if (arity !== undefined) checkArity(name, arity, words.length)
  }

  #dispatch(name: string, words: CommandArgs, turn: CommandTurn): Response {
    this.#admit(name, words)
    if (this.subscriptions.count > 0 && this.#context.client.protocol === 2 && !whileSubscribed.has(name)) {
      return name === "PING" ? Effect.succeed(["pong", words[1] ?? ""]) : Effect.fail(onlyPubSub)
    }
    if (!connectionCommands.has(name)) return this.#transact(this.#programFor(name, words), turn)
    if (this.#transaction !== null && !inTransaction.has(name)) throw unsupported(`${name} in a transaction`)
    return attempt(() => this.#control(name, words.slice(1), turn))
  }

  #programFor(name: string, words: CommandArgs): Program {
    if (name === "EXEC") return this.#takeTransaction()
    if (name === "MULTI") {
      this.#beginTransaction()
      return () => ok
    }
    const compile = this.#validate(name, words)
    if (this.#transaction !== null) {
      enqueue(this.#transaction, compile, sizeOf(words))
      this.#transaction.isBatchable &&= isStateless(name)
      return () => queued
    }
    if (name === "UNWATCH") this.#unwatch()
    return compiledOnce(compile)
  }

  #control(name: string, args: CommandArgs, turn: CommandTurn): Response {
    switch (name) {
      case "AUTH":
        // The key identifies the account, so a user name is ignored.
        return args.length > 2 ? Effect.fail(syntaxError) : Effect.as(this.#context.authenticate(args.at(-1)!), ok)
      case "HELLO":
        return this.#hello(args)
      case "RESET":
        return Effect.succeed(this.#reset())
      case "MULTI":
        this.#beginTransaction()
        return Effect.succeed(ok)
      case "DISCARD":
        if (this.#transaction === null) throw new RedisError("ERR DISCARD without MULTI")
        this.#endTransaction()
        return Effect.succeed(ok)
      case "EXEC":
        return this.#exec(turn)
      case "WATCH":
        return this.#watch(args, turn)
      case "SUBSCRIBE":
      case "PSUBSCRIBE":
        return Effect.succeed(this.subscriptions.subscribe(name, args))
      case "UNSUBSCRIBE":
      case "PUNSUBSCRIBE":
        return Effect.succeed(this.subscriptions.unsubscribe(name, args))
      case "FLUSHALL":
      case "FLUSHDB": {
        const { client, flush } = this.#context
        if (flush === null) throw new UnknownCommand(name)
        checkFlushMode(args)
        return Effect.as(flush(client, name === "FLUSHDB" ? client.database : null), ok)
      }
      // `QUIT`: the connection closes after this reply.
      default:
        return Effect.succeed(ok)
    }
  }

  /** Performs the checks that Redis performs before queuing a command in a transaction. */
  #validate(name: string, words: CommandArgs): Compile {
    const { client } = this.#context
    const args = words.slice(1)
    const keyCommand = keyCommands.get(name)
    if (keyCommand !== undefined) {
      checkArity(name, keyCommand.arity, words.length)
      this.#redirect(args[0])
      if (keyCommand.isUnconditional?.(args) && !this.#isWatching(keysOf(keyCommand, args))) {
        throw unconditionalWrite(name)
      }
      return () => {
        const { database } = client
        return (view) => keyCommand.run(new Keyspace(view, database), args)
      }
    }
    if (scriptCommands.has(name)) {
      checkArity(name, -3, words.length)
      this.#redirect(args[1] === "0" ? undefined : args[2])
      return (budget) => this.#compileScript(name, args, budget)
    }
    const command = findServerCommand(words)
    checkArity(name, command.arity, words.length)
    return (budget) => {
      const reply = command.run(this.#context, command.args, budget)
      return () => reply
    }
  }

  #redirect(key: string | undefined): void {
    const { client, failover } = this.#context
    const target = failover.redirectFor(client.caller.from, client.local)
    if (target !== null && key !== undefined) throw DiscoveryReplies.moved(key, target)
  }

  #isWatching(keys: CommandArgs): boolean {
    const keyspace = new Keyspace(new TransactionView(new Map()), this.#context.client.database)
    return this.#transaction !== null && keys.every((key) => this.#watched.has(keyspace.lock(key)))
  }

  #compileScript(name: string, [source = "", count, ...rest]: CommandArgs, budget: CpuBudget): Program {
    const { client: { database }, nowMillis, onRejection, scripts } = this.#context
    const bySha = name.startsWith("EVALSHA")
    // Redis checks the length of a SHA-1 first.
    if (bySha && source.length !== 40) scripts.get(source)
    const keyCount = parseInteger(count)
    if (keyCount < 0 || keyCount > rest.length) throw new RedisError("ERR Number of keys is out of range")
    let isReported = false
    const call = {
      script: scripts.get(bySha ? source : scripts.load(source, budget)),
      keys: rest.slice(0, keyCount),
      args: rest.slice(keyCount),
      isReadOnly: name.endsWith("_RO"),
      nowMillis: nowMillis(),
      onHandled: (rejection: Rejection) => {
        if (!isReported) onRejection(name, rejection)
        isReported = true
      }
    }
    return (view) => runScript(new Keyspace(view, database), call)
  }

  #transact(program: Program, turn: CommandTurn): Effect.Effect<Reply, Rejection> {
    const { backend, pacer } = this.#context
    return transact({ backend, pacer, turn, program })
  }

  #watch(keys: CommandArgs, turn: CommandTurn): Response {
    if (this.#transaction !== null) throw new RedisError("ERR WATCH inside MULTI is not allowed")
    this.#redirect(keys[0])
    const keyspace = new Keyspace(new TransactionView(new Map()), this.#context.client.database)
    const names = [...new Set(keys.map((key) => keyspace.lockBehind(key)))].filter((name) => !this.#watched.has(name))
    if (this.#watched.size + names.length > locksMax) throw tooManyLocks
    return Effect.map(this.#transact((view) => names.map((name) => view.version(name)), turn), (versions) => {
      names.forEach((name, at) => this.#watched.set(name, (versions as CommandArgs)[at]!))
      this.#watchedNameBytes += sizeOf(names)
      return ok
    })
  }

  #beginTransaction(): void {
    if (this.#transaction !== null) throw new RedisError("ERR MULTI calls can not be nested")
    this.#transaction = { commands: [], bytes: 0, isAborted: false, isBatchable: true }
  }

  /** Ends the open transaction, and returns the program that executes it. */
  #takeTransaction(): Program {
    const [transaction, watched] = [this.#transaction, [...this.#watched]]
    if (transaction === null) throw new RedisError("ERR EXEC without MULTI")
    this.#endTransaction()
    if (transaction.isAborted) return () => execAbort
    const programs = transaction.commands.map(compiledOnce)
    return (view) =>
      watched.filter(([name, version]) => view.version(name) !== version).length > 0
        ? nullArray
        : programs.map((command) => orErrorReply(() => command(view)))
  }

  #exec(turn: CommandTurn): Response {
    const program = this.#takeTransaction()
    // Restore the client state if the transaction aborts: `SELECT` or `CLIENT SETNAME` may already have changed it.
    const { client } = this.#context
    const before = { ...client }
    return Effect.onExit(this.#transact(program, turn), (exit) =>
      Effect.sync(() => {
        if (exit._tag === "Failure" || exit.value === nullArray) Object.assign(client, before)
      }))
  }

  #endTransaction(): void {
    this.#transaction = null
    this.#unwatch()
  }

  #unwatch(): void {
    this.#watched = new Map()
    this.#watchedNameBytes = 0
  }

  #hello(args: CommandArgs): Response {
    const { authenticate, client, failover, needsAuthentication } = this.#context
    const { key, name = client.name, protocol = client.protocol } = parseHello(args)
    return Effect.flatMap(key === undefined ? Effect.void : authenticate(key), () => {
      if (needsAuthentication()) return Effect.fail(authenticationRequired)
      Object.assign(client, { name, protocol })
      return Effect.succeed(DiscoveryReplies.hello(client, failover.layout(client.local)))
    })
  }

  #reset(): Reply {
    const { client } = this.#context
    this.#endTransaction()
    this.subscriptions.clear()
    Object.assign(client, { caller: withCredential(client.caller, null), protocol: 2, database: 0, name: "" })
    return new Status("RESET")
  }
}

const attempt = (respond: () => Response): Response => {
  try {
    return respond()
  } catch (error) {
    if (error instanceof RedisError) return Effect.fail(error)
    throw error
  }
}

/** Defers compilation to the first execution, so that compiling counts against the command's CPU budget. */
const compiledOnce = (compile: Compile): Program => {
  let program: Program | undefined
  return (view) => {
    try {
      program ??= compile(view.budget)
    } catch (error) {
      program = () => {
        throw error
      }
    }
    return program(view)
  }
}

const enqueue = (transaction: OpenTransaction, command: Compile, bytes: number): void => {
  if (transaction.isAborted) return
  if (transaction.commands.length === queuedCommandsMax || transaction.bytes + bytes > queuedBytesMax) {
    throw overLimit(`${queuedCommandsMax} commands and ${queuedBytesMax} bytes in a transaction`)
  }
  transaction.commands.push(command)
  transaction.bytes += bytes
}

const queued = new Status("QUEUED")

const execAbort = new RedisError("EXECABORT Transaction discarded because of previous errors.")

const parseHello = ([version, ...args]: CommandArgs) => {
  const hello: { protocol?: Protocol; key?: string; name?: string } = {}
  if (version === undefined) return hello
  const protocol = parseInteger(version)
  if (protocol !== 2 && protocol !== 3) throw new RedisError("NOPROTO unsupported protocol version")
  hello.protocol = protocol
  const words = args.values()
  for (const word of words) {
    const option = word.toUpperCase()
    if (option === "AUTH") words.next()
    const value = words.next().value
    if (value === undefined || (option !== "AUTH" && option !== "SETNAME")) throw syntaxError
    if (option === "AUTH") hello.key = value
    else hello.name = checkName(value)
  }
  return hello
}

const commandTooLong = new Rejection("REJECTED", "limit", "The command is too long: Holdfast stores locks, not data.")

const authenticationRequired = new Rejection(
  "NOAUTH",
  "Unauthenticated",
  "Authentication required: the password is a Holdfast access key."
)

const onlyPubSub = new RedisError(
  "ERR only (P)SUBSCRIBE / (P)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
)
