/**
 * The root `holdfast` command and the services that its subcommands need. Subcommands are loaded on demand, so that
 * `holdfast acquire`, for example, does not load the server.
 */
import * as NodeServices from "@effect/platform-node/NodeServices"
import { Effect, Layer, Logger } from "effect"
import { CliConfig, CliOutput, Command } from "effect/cli"
import { CurrentCredentials } from "../../client/transport/Credentials.ts"
import { version } from "../../config/ReleaseVersion.ts"
import { withClusterHint } from "../flags/NodesFlag.ts"
import { builtIns, type Flags, flagsFor, joined, tokenize } from "../flags/Tokenizer.ts"
import { presenter } from "../output/Help.ts"
import { unsetOnFailure } from "../output/ShellQuoting.ts"
import { credentialsFromEnv } from "../requests/CliCredentials.ts"
import { separateCommand } from "../run/RunArgs.ts"

/** The subcommand loaders, in the order in which `--help` lists the subcommands. */
const commands = {
  dev: () => import("./Dev.ts").then(({ dev }) => dev),
  start: () => import("./Start.ts").then(({ start }) => start),
  init: () => import("./Init.ts").then(({ init }) => init),
  run: () => import("./Run.ts").then(({ run }) => run),
  acquire: () => import("./Acquire.ts").then(({ acquire }) => acquire),
  release: () => import("./Release.ts").then(({ release }) => release),
  free: () => import("./Free.ts").then(({ free }) => free),
  forget: () => import("./Forget.ts").then(({ forget }) => forget),
  renew: () => import("./Renew.ts").then(({ renew }) => renew),
  check: () => import("./Check.ts").then(({ check }) => check),
  status: () => import("./Status.ts").then(({ status }) => status),
  locks: () => import("./Locks.ts").then(({ locks }) => locks),
  clients: () => import("./Clients.ts").then(({ clients }) => clients),
  losses: () => import("./Losses.ts").then(({ losses }) => losses),
  explain: () => import("./Explain.ts").then(({ explain }) => explain),
  watch: () => import("./Watch.ts").then(({ watch }) => watch),
  history: () => import("./History.ts").then(({ history }) => history),
  members: () => import("./Members.ts").then(({ members }) => members),
  "transfer-leader": () => import("./TransferLeader.ts").then(({ transferLeader }) => transferLeader),
  snapshot: () => import("./Snapshot.ts").then(({ snapshot }) => snapshot),
  "cluster-key": () => import("./ClusterKey.ts").then(({ clusterKey }) => clusterKey),
  auth: () => import("./Auth.ts").then(({ auth }) => auth),
  key: () => import("./Key.ts").then(({ key }) => key),
  accounts: () => import("./Accounts.ts").then(({ accounts }) => accounts),
  bench: () => import("./Bench.ts").then(({ bench }) => bench),
  simulate: () => import("./Simulate.ts").then(({ simulate }) => simulate)
}

type Name = keyof typeof commands

const isName = (name: string): name is Name => Object.hasOwn(commands, name)

/** The subcommands to load: the invoked one, or all of them for help, completions and spelling suggestions. */
const namesIn = ([first = "", ...rest]: ReadonlyArray<string>): ReadonlyArray<Name> =>
  isName(first) && !rest.includes("--completions") ? [first] : Object.keys(commands).filter(isName)

const services = Layer.mergeAll(
  NodeServices.layer,
  CliConfig.layer({ builtIns }),
  CliOutput.layerPresenter(presenter),
  // Scripts read the result of a command from stdout.
  Layer.succeed(Logger.LogToStderr, true)
)

/** Rewrites the arguments into a form that the flag parser reads unambiguously. */
const normalizeArgs = (args: ReadonlyArray<string>, flags: Flags) =>
  args[0] === "run" ? separateCommand(args, flags) : Effect.succeed(tokenize(args, flags).map(joined))

/** Runs the subcommand that `args` invoke. */
export const run = Effect.fnUntraced(function*(args: ReadonlyArray<string>) {
  const subcommands = yield* Effect.promise(() => Promise.all(namesIn(args).map((name) => commands[name]())))
  const holdfast = Command.make("holdfast").pipe(
    Command.withDescription("A distributed lock service: Raft, fencing tokens, FIFO queues"),
    Command.withSubcommands(subcommands)
  )
  // `dev` ignores credentials in the environment, which belong to other clusters.
  const credentials = args[0] === "dev" ? Effect.succeed([]) : credentialsFromEnv(process.env)
  const called = Effect.flatMap(normalizeArgs(args, flagsFor(holdfast, args)), Command.runWith(holdfast, { version }))
  return yield* unsetOnFailure(args)(called).pipe(
    Effect.mapError(withClusterHint(args, process.env)),
    Effect.provideService(CurrentCredentials, credentials)
  )
}, Effect.provide(services))
