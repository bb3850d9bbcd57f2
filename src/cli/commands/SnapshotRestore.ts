/**
 * `holdfast snapshot restore`: creates a new single-node cluster from a backup.
 *
 * The old cluster kept running after the backup, and may still be running. The new fencing tokens therefore start at
 * the clock, and no lock is granted until the leases of all old holders have expired.
 */
import { Clock, Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { SecureRandom } from "effect/crypto"
import { parseAddress } from "../../config/PeerList.ts"
import { isLoopback } from "../../config/Warnings.ts"
import * as Backup from "../../node/backup/Backup.ts"
import { type Options, restore as restoreBackup, type Restored } from "../../node/backup/Restore.ts"
import { addressFlag, nodeFlag } from "../flags/MemberArguments.ts"
import { jsonFlag } from "../flags/NodesFlag.ts"
import { ageOf, decide } from "../flags/RestoreDecisions.ts"
import { decisionFlags, tokensAboveFlag } from "../flags/RestoreFlags.ts"
import { duration } from "../output/Format.ts"
import { show } from "../output/Print.ts"
import { quoteIfNeeded } from "../output/ShellQuoting.ts"

const flags = {
  json: jsonFlag,
  nodeId: nodeFlag.pipe(Flag.withDescription("The ID of the new cluster's first node")),
  raft: addressFlag.pipe(Flag.withDescription("The node's Raft address, as other nodes will reach it")),
  dataDir: Flag.String("data-dir").pipe(
    Flag.withDescription("The node's data directory, which must not have a cluster's data"),
    Flag.withMetavar("directory")
  ),
  tokensAbove: tokensAboveFlag,
  ...decisionFlags,
  file: Argument.String("file").pipe(Argument.withDescription("A file written by `snapshot save`"))
}

export const restore = Command.make(
  "restore",
  flags,
  ({ file, json, ...given }) =>
    Effect.gen(function*() {
      const backup = yield* Backup.read(file)
      const state = { access: backup.access, ...backup.table.highWaterMarks() }
      const options = { ...given, ...yield* decide(given, state) }
      backup.table.delayGrants(options.longestTtl)
      const restored = { ...yield* restoreBackup(backup, options), age: ageOf(state, yield* Clock.currentTimeMillis) }
      yield* show(json, jsonOf(restored, backup, options), textOf(restored, backup, options))
    }).pipe(Effect.provide(SecureRandom.layerWebCrypto))
).pipe(Command.withDescription("Create the first node of a new cluster from a backup"))

interface Result extends Restored {
  /** The age of the backup in milliseconds, if it is known. */
  readonly age: number | null
}

const jsonOf = (restored: Result, { snapshot: { index } }: Backup.Backup, { dataDir, nodeId }: Options) => ({
  nodeId,
  dataDir,
  clusterId: restored.clusterId,
  replaces: restored.replaces,
  index,
  backupAgeMs: restored.age,
  sessionsEnded: restored.sessionsEnded,
  locksFreed: restored.locksFreed,
  ...(restored.locksKept === 0 ? undefined : { locksKept: restored.locksKept }),
  lastToken: { backup: restored.tokensBefore, restored: restored.tokensFrom },
  grantsAfterMs: restored.grantsAfterMillis,
  closed: restored.isClosed
})

const textOf = (restored: Result, backup: Backup.Backup, { dataDir, nodeId, raft }: Options): string => {
  const { age, clusterId, grantsAfterMillis, isClosed, locksFreed, locksKept, sessionsEnded, tokensFrom } = restored
  const host = hostFlag(raft)
  const grants = grantsAfterMillis === 0
    ? "Locks are granted immediately."
    : `No locks are granted until the cluster has run for ${duration(grantsAfterMillis)}, the longest known TTL.`
  return [
    `${dataDir} is the data directory of ${nodeId}, the only member of the new cluster ${clusterId},`,
    `restored from ${backup.path} at entry ${backup.snapshot.index}, ` +
    (age === null ? "whose age is unknown." : `which is ${duration(age)} old.`),
    successionOf(restored, backup, raft),
    `Sessions ended: ${sessionsEnded}; locks freed: ${locksFreed}.`,
    ...(locksKept === 0
      ? []
      : [
        `Locks still held: ${locksKept}. Each has a minimum hold or no expiry; \`holdfast free\` ends one.`
      ]),
    `Completed run keys kept: ${restored.completionsKept}. Later completions are forgotten, and can run again.`,
    `Tokens continue above ${tokensFrom}; the last token in the backup is ${restored.tokensBefore}.`,
    ...restored.isAheadOfClock ? ["That is ahead of the clock, so a later restore needs --tokens-above too."] : [],
    grants,
    isClosed
      ? "Authentication is enabled, as in the backup: every client needs a key."
      : "Authentication is disabled in the backup. Beyond loopback, clients need a key unless --insecure is set.",
    `Start with --node-id ${nodeId}${host} --data-dir ${quoteIfNeeded(dataDir)} --peers ${nodeId}@${raft}${
      isClosed || host !== "" ? " --cluster-key-file FILE" : ""
    }; start additional nodes on empty data directories.`
  ].join("\n")
}

const successionOf = ({ replaces }: Restored, { snapshot: { membership } }: Backup.Backup, raft: string): string =>
  replaces === null
    ? `This is an independent copy, which stops no old node: ${raft} is not the address of a member ` +
      `(${membership.members.map((member) => member.raft).join(", ")}).`
    : `It supersedes the cluster ${replaces}, unless that is still serving when this node first starts.`

/** Returns the `--host` flag for the suggested start command, unless the host is loopback or `HOLDFAST_HOST` is set. */
const hostFlag = (raft: string): string => {
  const { host } = Option.getOrThrow(parseAddress(raft))
  return process.env["HOLDFAST_HOST"] || isLoopback(host) ? "" : ` --host ${host}`
}
