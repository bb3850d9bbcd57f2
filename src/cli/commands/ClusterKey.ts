/**
 * `holdfast cluster-key`: creates, shows and rotates the secret that the nodes of a cluster share.
 */
import { Console, Effect, FileSystem, Option, Schedule, Stream } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { Buffer } from "node:buffer"
import type { AccountView } from "../../api/AccessEndpoints.ts"
import { CurrentCredentials } from "../../client/transport/Credentials.ts"
import { describeFileError } from "../../config/FileErrors.ts"
import { readTextFile } from "../../config/TextFile.ts"
import { type ClusterKey, curlPin, format, parse } from "../../net/ClusterKeyFile.ts"
import { writeAtomically } from "../AtomicFile.ts"
import { newKey } from "../ClusterKeyGenerator.ts"
import { ExitWith, UsageError } from "../CommandErrors.ts"
import { failed, noCluster } from "../ExitCodes.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { show as print } from "../output/Print.ts"
import { quoteIfNeeded } from "../output/ShellQuoting.ts"
import { accessRequest, requestFromEach, truncatedList } from "../requests/AccessRequests.ts"
import { credentialsFromEnv } from "../requests/CliCredentials.ts"

const hosts = Flag.String("host").pipe(
  Flag.withDescription("A host name or IP address of the nodes, for the certificate; repeatable"),
  Flag.atLeast(0)
)

const make = Command.make(
  "new",
  {
    host: hosts,
    json: jsonFlag,
    file: Argument.String("file").pipe(Argument.withDescription("The file to create; it must not exist"))
  },
  ({ file, host, json }) =>
    Effect.gen(function*() {
      const key = newKey(host)
      yield* writeAtomically(file, Stream.make(Buffer.from(format([key]))), () => Effect.void)
      const text = `Created the cluster key ${file}: ${curlPin(key.pin)}\n` +
        `Copy it to each node and start the nodes with --cluster-key-file ${
          quoteIfNeeded(file)
        }. Keep this file secret.`
      yield* print(json, { file, pin: curlPin(key.pin) }, text)
    })
).pipe(Command.withDescription("Create a cluster key"))

const variable = "HOLDFAST_CLUSTER_KEY_FILE"

const show = Command.make(
  "show",
  {
    json: jsonFlag,
    file: Argument.String("file").pipe(
      Argument.withDescription(`The key file (default: ${variable})`),
      Argument.optional
    )
  },
  ({ file, json }) =>
    Effect.gen(function*() {
      const keys = yield* keysIn(yield* namedFile(file))
      if (json) return yield* print(json, { keys: keys.map(shown) }, "")
      yield* Console.log(keys.map(({ certificate }) => certificate.trimEnd()).join("\n"))
      // Pins go to stderr, so that stdout can be redirected to a certificate file.
      for (const { pin } of keys) yield* Console.error(curlPin(pin))
    })
).pipe(Command.withDescription("Print the certificates for clients, without the private keys; pins go to stderr"))

const shown = ({ certificate, pin }: ClusterKey) => ({ pin: curlPin(pin), certificate })

const existing = Argument.String("file").pipe(Argument.withDescription("The key file, which is modified in place"))

/** Rewrites a key file atomically. If the path is a symbolic link, its target is replaced and the link is kept. */
const replace = Effect.fnUntraced(function*(file: string, keys: ReadonlyArray<ClusterKey>) {
  const fs = yield* FileSystem.FileSystem
  const path = yield* Effect.mapError(
    fs.realPath(file),
    (error) => unusable(file, `cannot be found: ${describeFileError(error)}`)
  )
  yield* writeAtomically(path, Stream.make(Buffer.from(format(keys))), () => Effect.void, { replaces: true })
})

const rotate = Command.make(
  "rotate",
  { host: hosts, json: jsonFlag, file: existing },
  ({ file, host, json }) =>
    Effect.gen(function*() {
      const [current, ...older] = yield* keysIn(file)
      if (older.length > 0) {
        return yield* new UsageError({
          message: `${file} already has two keys: run drop-old to finish that rotation first`
        })
      }
      const key = newKey(host)
      yield* replace(file, [key, ...current === undefined ? [] : [current]])
      const text = `${file} now has a new key, followed by the old one: ${curlPin(key.pin)}\n` +
        "Copy it to each node. Then create new access keys for your programs: their current keys pin the old key.\n" +
        `When all programs have switched, run: holdfast cluster-key drop-old ${file}`
      yield* print(json, { file, pin: curlPin(key.pin) }, text)
    })
).pipe(Command.withDescription("Start a key rotation: add a new key ahead of the old one"))

const dropOld = Command.make(
  "drop-old",
  {
    nodes: nodesFlag,
    json: jsonFlag,
    yes: Flag.Boolean("yes").pipe(
      Flag.withDescription(
        "Skip the checks that every node has the new key and that no access key pins the old one"
      ),
      Flag.withDefault(false)
    ),
    file: existing
  },
  ({ file, json, nodes, yes }) =>
    Effect.gen(function*() {
      const [current, ...older] = yield* keysIn(file)
      if (current === undefined || older.length === 0) {
        return yield* new UsageError({ message: `${file} has only one key: there is no old key to drop` })
      }
      if (!yes) {
        yield* checkNoKeyPinsOld(older, file, nodes)
        yield* checkAllNodesHave(current, file, nodes)
      }
      yield* replace(file, [current])
      const text = `${file} now has only the new key: ${curlPin(current.pin)}\n` +
        "Copy it to each node and restart the nodes one at a time, to close connections that still use the old key."
      yield* print(json, { file, pin: curlPin(current.pin) }, text)
    })
).pipe(Command.withDescription("Finish a key rotation: keep only the new key"))

const namedFile = (file: Option.Option<string>): Effect.Effect<string, UsageError> => {
  const path = Option.getOrElse(file, () => process.env[variable] ?? "")
  return path === ""
    ? Effect.fail(new UsageError({ message: `no key file given: pass it as an argument or set ${variable}` }))
    : Effect.succeed(path)
}

const keysIn = Effect.fnUntraced(function*(path: string) {
  const text = yield* Effect.mapError(readTextFile(path), (fault) => unusable(path, fault))
  return yield* Effect.mapError(Effect.fromResult(parse(text)), (fault) => unusable(path, fault))
})

const unusable = (path: string, fault: string) => new UsageError({ message: `the key file ${path} ${fault}` })

export const clusterKey = Command.make("cluster-key").pipe(
  Command.withDescription("Manage the key that the nodes share for authentication and encryption"),
  Command.withSubcommands([make, show, rotate, dropOld])
)

/**
 * Fails if an access key still pins an old cluster key, or if the cluster cannot be queried. The request is
 * authenticated with the cluster key file.
 */
const checkNoKeyPinsOld = Effect.fnUntraced(function*(
  old: ReadonlyArray<ClusterKey>,
  file: string,
  nodes: Option.Option<string>
) {
  const { accounts } = yield* accessRequest(nodes, (client) => client.access.accounts()).pipe(
    Effect.provideService(CurrentCredentials, credentialsFromEnv({ HOLDFAST_CLUSTER_KEY_FILE: file })),
    Effect.mapError(({ message }) =>
      new ExitWith({
        code: noCluster,
        message: `cannot check whether access keys still pin the old key: ${message}. ` +
          "Set --nodes to the cluster's nodes, or use --yes to skip the check"
      })
    )
  )
  const names = accounts.flatMap((account) => keysPinning(account, old))
  if (names.length === 0) return
  return yield* new ExitWith({
    code: failed,
    message: `these access keys pin the old cluster key and stop working without it: ${truncatedList(names)}. ` +
      "Replace them with holdfast key new and revoke them, or use --yes to drop the old key anyway"
  })
})

/** Fails if a member lacks the new cluster key, because dropping the old key would disconnect that member. */
const checkAllNodesHave = Effect.fnUntraced(function*(
  { pin }: ClusterKey,
  file: string,
  nodes: Option.Option<string>
) {
  const lacking = Effect.map(
    requestFromEach(nodes, (client) => client.access.strangers()),
    (all) => all.filter(({ response }) => response?.pins?.includes(pin) !== true)
  )
  // Nodes reload their key files every ten seconds, and the file may have been copied only just now.
  const left = yield* lacking.pipe(
    Effect.repeat({
      until: (all) => all.every(({ response }) => response === null),
      schedule: Schedule.spaced("1 second"),
      times: pollsMax
    }),
    Effect.provideService(CurrentCredentials, credentialsFromEnv({ HOLDFAST_CLUSTER_KEY_FILE: file }))
  )
  if (left.length === 0) return
  const names = left.map(({ response, nodeId }) => response === null ? `${nodeId} (no response)` : nodeId)
  return yield* new ExitWith({
    code: failed,
    message: `these nodes lack the new key and would be disconnected without the old one: ${names.join("; ")}. ` +
      `Copy ${quoteIfNeeded(file)} to them first, or use --yes to drop the old key anyway`
  })
})

const pollsMax = 12

const keysPinning = ({ account, keys }: AccountView, old: ReadonlyArray<ClusterKey>): ReadonlyArray<string> =>
  keys.filter(({ pin: named }) => named !== null && old.some(({ pin }) => pin.startsWith(named)))
    .map(({ id }) => `${account} ${id}`)
