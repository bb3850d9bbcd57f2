/**
 * `holdfast snapshot restore`: makes a new cluster from a backup, with a single node at first.
 *
 * The old cluster went on after the backup, and may still be running. So the new token counter begins far above the
 * backup's, and no lock is granted until every holder of that time must have noticed that its lock is lost.
 */
import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { SecureRandom } from "effect/crypto"
import * as Backup from "../../node/backup/Backup.ts"
import { type Options, restore as restoreBackup, type Restored } from "../../node/backup/Restore.ts"
import { parseAddress } from "../../node/config/Peers.ts"
import { isLoopback } from "../../node/config/Warnings.ts"
import { addressFlag, nodeFlag } from "../flags/MemberArguments.ts"
import { jsonFlag } from "../flags/NodesFlag.ts"
import { duration } from "../output/Format.ts"
import { show } from "../output/Print.ts"
import { word } from "../output/ShellOutput.ts"

const flags = {
  json: jsonFlag,
  nodeId: nodeFlag.pipe(Flag.withDescription("The name of the first node of the new cluster")),
  raft: addressFlag.pipe(Flag.withDescription("Where its Raft port will be, as the other nodes reach it")),
  dataDir: Flag.String("data-dir").pipe(
    Flag.withDescription("Its data directory, which is made, or is there and empty"),
    Flag.withMetavar("directory")
  ),
  tokensAbove: Flag.Int("tokens-above").pipe(
    Flag.filter((token) => token >= 0, () => "a fencing token: a whole number below 2^53"),
    Flag.withDescription("A token that the old cluster is known to have reached since the backup"),
    Flag.withMetavar("token"),
    Flag.withDefault(0)
  ),
  grantNow: Flag.Boolean("grant-now").pipe(
    Flag.withDescription("Grant at once: the old cluster and all its clients are known to have stopped"),
    Flag.withDefault(false)
  ),
  forgetKeys: Flag.Boolean("forget-keys").pipe(
    Flag.withDescription(
      "Leave out accounts and access keys, for the cluster key to make new ones; a closed cluster stays closed"
    ),
    Flag.withDefault(false)
  ),
  file: Argument.String("file").pipe(Argument.withDescription("A file that `snapshot save` has written"))
}

export const restore = Command.make(
  "restore",
  flags,
  ({ file, json, ...options }) =>
    Effect.gen(function*() {
      const backup = yield* Backup.read(file)
      const restored = yield* restoreBackup(backup, options)
      yield* show(json, scriptOf(restored, backup, options), textOf(restored, backup, options))
    }).pipe(Effect.provide(SecureRandom.layerWebCrypto))
).pipe(Command.withDescription("Make the first node of a new cluster out of a backup"))

const scriptOf = (restored: Restored, { snapshot: { index } }: Backup.Backup, { dataDir, nodeId }: Options) => ({
  nodeId,
  dataDir,
  clusterId: restored.clusterId,
  index,
  sessionsEnded: restored.sessionsEnded,
  locksFreed: restored.locksFreed,
  ...(restored.locksKept === 0 ? undefined : { locksKept: restored.locksKept }),
  lastToken: { backup: restored.tokensBefore, restored: restored.tokensFrom },
  grantsAfterMs: restored.grantsAfterMillis,
  closed: restored.isClosed
})

const textOf = (restored: Restored, { path, snapshot }: Backup.Backup, { dataDir, nodeId, raft }: Options): string => {
  const { clusterId, grantsAfterMillis, isClosed, locksFreed, locksKept, sessionsEnded, tokensBefore, tokensFrom } =
    restored
  const grants = grantsAfterMillis === 0
    ? "Locks are granted at once."
    : `Nothing is granted until it has run for ${duration(grantsAfterMillis)}, the longest TTL in the backup.`
  return [
    `${dataDir} is the data directory of ${nodeId}, alone in the new cluster ${clusterId},`,
    `with what ${path} has of entry ${snapshot.index}.`,
    `Sessions ended: ${sessionsEnded}; locks freed: ${locksFreed}.`,
    ...(locksKept === 0
      ? []
      : [
        `Locks that stay taken: ${locksKept}. They have no end, or are kept after work; \`holdfast free\` frees one.`
      ]),
    `Tokens go on above ${tokensFrom}; the last one in the backup is ${tokensBefore}.`,
    `To restore this backup again, or an older one, use --tokens-above ${tokensFrom},`,
    "or the other cluster grants the same tokens as this one.",
    grants,
    isClosed
      ? "The cluster is closed, as the old one was: it asks everybody for a key."
      : "The cluster is open, as the old one was: everybody may use it without a key.",
    `Start with --node-id ${nodeId}${hostFlag(raft)} --data-dir ${word(dataDir)} --peers ${nodeId}@${raft}${
      isClosed ? " --cluster-key-file FILE" : ""
    }; further nodes start with --join.`
  ].join("\n")
}

/** Without it a node listens for its own machine alone. Services and containers have it in their environment. */
const hostFlag = (raft: string): string => {
  const { host } = Option.getOrThrow(parseAddress(raft))
  return process.env["HOLDFAST_HOST"] || isLoopback(host) ? "" : ` --host ${host}`
}
