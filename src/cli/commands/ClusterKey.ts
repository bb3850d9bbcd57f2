/**
 * `holdfast cluster-key`: makes and changes the secret that the nodes of a cluster share.
 */
import { Console, Effect, FileSystem, Option, Schedule, Stream } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { Buffer } from "node:buffer"
import type { AccountView } from "../../api/Access.ts"
import { CurrentCredentials } from "../../client/transport/Credentials.ts"
import { type ClusterKey, curlPin, format, parse } from "../../net/ClusterKey.ts"
import { fileFault } from "../../node/config/FileFault.ts"
import { writeWhole } from "../AtomicFile.ts"
import { ExitWith, WrongCall } from "../CommandErrors.ts"
import { failed, noCluster } from "../ExitCodes.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { newKey } from "../NewKey.ts"
import { show as print } from "../output/Print.ts"
import { word } from "../output/ShellOutput.ts"
import { askAccess, askEach, firstOf } from "../requests/AccessRequests.ts"
import { proofsIn } from "../requests/CliCredentials.ts"

const hosts = Flag.String("host").pipe(
  Flag.withDescription("A name or an address of the nodes, for the certificate; may be given more than once"),
  Flag.atLeast(0)
)

const make = Command.make(
  "new",
  {
    host: hosts,
    json: jsonFlag,
    file: Argument.String("file").pipe(Argument.withDescription("The file to write, which must not be there yet"))
  },
  ({ file, host, json }) =>
    Effect.gen(function*() {
      const key = newKey(host)
      yield* writeWhole(file, Stream.make(Buffer.from(format([key]))), () => Effect.void)
      const text = `${file} is the key of a cluster: ${curlPin(key.pin)}\n` +
        `Copy it to each node and start them with --cluster-key-file ${word(file)}. This file is a secret of the nodes.`
      yield* print(json, { file, pin: curlPin(key.pin) }, text)
    })
).pipe(Command.withDescription("Make the key of a cluster"))

const variable = "HOLDFAST_CLUSTER_KEY_FILE"

const show = Command.make(
  "show",
  {
    json: jsonFlag,
    file: Argument.String("file").pipe(
      Argument.withDescription(`The key file (default: the one that ${variable} names)`),
      Argument.optional
    )
  },
  ({ file, json }) =>
    Effect.gen(function*() {
      const keys = yield* keysIn(yield* namedFile(file))
      if (json) return yield* print(json, { keys: keys.map(shown) }, "")
      yield* Console.log(keys.map(({ certificate }) => certificate.trimEnd()).join("\n"))
      // On stderr, so that stdout can be written to a file as it is.
      for (const { pin } of keys) yield* Console.error(curlPin(pin))
    })
).pipe(Command.withDescription("Print the certificates without the keys, for clients, and their pins on stderr"))

const shown = ({ certificate, pin }: ClusterKey) => ({ pin: curlPin(pin), certificate })

const existing = Argument.String("file").pipe(Argument.withDescription("The key file, which is changed in its place"))

/** If the path is a link, its target is replaced and the link stays. */
const replace = Effect.fnUntraced(function*(file: string, keys: ReadonlyArray<ClusterKey>) {
  const fs = yield* FileSystem.FileSystem
  const path = yield* Effect.mapError(fs.realPath(file), (error) => unusable(file, `is not there: ${fileFault(error)}`))
  yield* writeWhole(path, Stream.make(Buffer.from(format(keys))), () => Effect.void, { replaces: true })
})

const rotate = Command.make(
  "rotate",
  { host: hosts, json: jsonFlag, file: existing },
  ({ file, host, json }) =>
    Effect.gen(function*() {
      const [present, ...older] = yield* keysIn(file)
      if (older.length > 0) {
        return yield* new WrongCall({ message: `${file} has two keys already: end that change first, with drop-old` })
      }
      const key = newKey(host)
      yield* replace(file, [key, ...present === undefined ? [] : [present]])
      const text = `${file} has a new key, and the old one behind it: ${curlPin(key.pin)}\n` +
        "Copy it to each node. Then make new access keys for your programs: those that they have name the old key.\n" +
        `When all programs have theirs: holdfast cluster-key drop-old ${file}`
      yield* print(json, { file, pin: curlPin(key.pin) }, text)
    })
).pipe(Command.withDescription("Put a new key in front of the old one"))

const dropOld = Command.make(
  "drop-old",
  {
    nodes: nodesFlag,
    json: jsonFlag,
    yes: Flag.Boolean("yes").pipe(
      Flag.withDescription(
        "Do not ask the cluster first whether a node lacks the new key, or an access key names the old one"
      ),
      Flag.withDefault(false)
    ),
    file: existing
  },
  ({ file, json, nodes, yes }) =>
    Effect.gen(function*() {
      const [present, ...older] = yield* keysIn(file)
      if (present === undefined || older.length === 0) {
        return yield* new WrongCall({ message: `${file} has one key only: there is no old one to drop` })
      }
      if (!yes) {
        yield* checkNoneNames(older, file, nodes)
        yield* checkAllHave(present, file, nodes)
      }
      yield* replace(file, [present])
      const text = `${file} has the new key alone: ${curlPin(present.pin)}\n` +
        "Copy it to each node, and restart one after the other: this closes the connections that still use the old key."
      yield* print(json, { file, pin: curlPin(present.pin) }, text)
    })
).pipe(Command.withDescription("End a change of keys: keep the new one alone"))

const namedFile = (file: Option.Option<string>): Effect.Effect<string, WrongCall> => {
  const path = Option.getOrElse(file, () => process.env[variable] ?? "")
  return path === ""
    ? Effect.fail(new WrongCall({ message: `name the key file, or let ${variable} name it` }))
    : Effect.succeed(path)
}

const keysIn = Effect.fnUntraced(function*(path: string) {
  const fs = yield* FileSystem.FileSystem
  const text = yield* fs.readFileString(path).pipe(
    Effect.mapError((error) => unusable(path, `cannot be read: ${fileFault(error)}`))
  )
  return yield* Effect.mapError(Effect.fromResult(parse(text)), (fault) => unusable(path, fault))
})

const unusable = (path: string, fault: string) => new WrongCall({ message: `the key file ${path} ${fault}` })

export const clusterKey = Command.make("cluster-key").pipe(
  Command.withDescription("The key that the nodes of a cluster share and encrypt with"),
  Command.withSubcommands([make, show, rotate, dropOld])
)

/**
 * Who still needs an old cluster key: nodes that lack the new one, and the programs whose access keys name the old one.
 */
/** Fails if the cluster has such keys, or if it cannot be asked. The key file itself proves who asks. */
const checkNoneNames = Effect.fnUntraced(function*(
  old: ReadonlyArray<ClusterKey>,
  file: string,
  nodes: Option.Option<string>
) {
  const { accounts } = yield* askAccess(nodes, (client) => client.access.accounts()).pipe(
    Effect.provideService(CurrentCredentials, proofsIn({ HOLDFAST_CLUSTER_KEY_FILE: file })),
    Effect.mapError(({ message }) =>
      new ExitWith({
        code: noCluster,
        message: `the cluster cannot say whether access keys still name the old key: ${message}. ` +
          "Let --nodes name its nodes, or drop the old key without asking with --yes"
      })
    )
  )
  const names = accounts.flatMap((account) => namesIn(account, old))
  if (names.length === 0) return
  return yield* new ExitWith({
    code: failed,
    message: `these access keys name the old cluster key, and open nothing without it: ${firstOf(names)}. ` +
      "Make new ones with holdfast key new and revoke these, or drop the old key all the same with --yes"
  })
})

/** Fails if a member lacks the new key: without the old one it would be cut off from the others. */
const checkAllHave = Effect.fnUntraced(function*(
  { pin }: ClusterKey,
  file: string,
  nodes: Option.Option<string>
) {
  const lacking = Effect.map(
    askEach(nodes, (client) => client.access.strangers()),
    (all) => all.filter(({ answer }) => answer?.pins?.includes(pin) !== true)
  )
  // Nodes look at their files every ten seconds, and this one may have been copied just now.
  const left = yield* lacking.pipe(
    Effect.repeat({
      until: (all) => all.every(({ answer }) => answer === null),
      schedule: Schedule.spaced("1 second"),
      times: looksMax
    }),
    Effect.provideService(CurrentCredentials, proofsIn({ HOLDFAST_CLUSTER_KEY_FILE: file }))
  )
  if (left.length === 0) return
  const names = left.map(({ answer, nodeId }) => answer === null ? `${nodeId}, which does not answer` : nodeId)
  return yield* new ExitWith({
    code: failed,
    message: `these nodes do not have the new key, and would be cut off without the old one: ${names.join("; ")}. ` +
      `Copy ${word(file)} to them first, or drop the old key all the same with --yes`
  })
})

const looksMax = 12

const namesIn = ({ account, keys }: AccountView, old: ReadonlyArray<ClusterKey>): ReadonlyArray<string> =>
  keys.filter(({ pin: named }) => named !== null && old.some(({ pin }) => pin.startsWith(named)))
    .map(({ id }) => `${account} ${id}`)
