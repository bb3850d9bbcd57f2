/**
 * Determines at startup whether the node's settings fit the authentication state of its data. If they do not, the node
 * fails to start, because the likely cause is a forgotten setting.
 */
import { Effect, Option } from "effect"
import { initialWithAuthentication } from "../access/AccessState.ts"
import { AccessTable } from "../access/AccessTable.ts"
import { NodeConfig, rejectsGuests } from "../config/NodeConfig.ts"
import { type Entry, LogIndex } from "../raft/Entry.ts"
import { StoreOrigin } from "../storage/StoreOrigin.ts"
import { ClusterKeys } from "../transport/keys/ClusterKeys.ts"
import * as Codec from "./codec/Codec.ts"
import { NodeRefused } from "./NodeErrors.ts"
import { isSecureBootstrap } from "./SecureBootstrap.ts"

/**
 * Without a required key, the node could not connect to any peer, and no client would trust it. `access` comes from the
 * latest snapshot, and `entries` is the log after it.
 */
export const checkKey = Effect.fnUntraced(function*(access: AccessTable, entries: ReadonlyArray<Entry>) {
  if ((yield* ClusterKeys) !== null || !replayAccess(access, entries).needsKey) return
  return yield* new NodeRefused({ by: [], message: missingKey })
})

/** Releases before 0.10.0 served clients without a key, and a rolling upgrade must not cost all of them their locks. */
export const checkUpgrade = Effect.fnUntraced(function*(access: AccessTable, entries: ReadonlyArray<Entry>) {
  const isOld = Option.exists(yield* Effect.serviceOption(StoreOrigin), predatesExposureRule)
  if (!isOld || !rejectsGuests(yield* NodeConfig) || replayAccess(access, entries).requiresAuthentication) return
  return yield* new NodeRefused({ by: [], message: wouldRejectGuests })
})

const predatesExposureRule = ({ createdBy }: StoreOrigin["Service"]): boolean => /^(0\.\d\.|$)/.test(createdBy)

const wouldRejectGuests = "authentication is disabled in this cluster, and this node listens beyond loopback, so it " +
  "would now reject every client without a key. To keep serving them, set --insecure or HOLDFAST_INSECURE=true. " +
  "Or start the previous release again, give each client a key, and run `holdfast auth enable` before you upgrade"

const missingKey = "this cluster requires authentication, but the node has no cluster key. Set --cluster-key-file " +
  "or HOLDFAST_CLUSTER_KEY_FILE. If the key is lost, create a new one with `holdfast cluster-key " +
  "new`, copy that file to all nodes, and create new access keys"

/** Returns the access table that results from applying the whole log. */
const replayAccess = (access: AccessTable, entries: ReadonlyArray<Entry>): AccessTable => {
  let table = new AccessTable(access.state)
  for (const entry of entries) {
    const { payload } = entry
    if (isSecureBootstrap(entry)) table = new AccessTable(initialWithAuthentication)
    else if (payload._tag === "Command" && Codec.hasAccess(payload.bytes)) {
      table.applyAll(Codec.batch.decode(payload.bytes).access ?? [], 0)
    }
  }
  return table
}

/**
 * Returns the index of the last log entry that makes the cluster key mandatory, or 0 if there is no such entry. A
 * starting node does not know whether that entry is committed. To be safe, the node requires the key until it has
 * applied the log up to that index.
 */
export const lastIndexRequiringKey = (entries: ReadonlyArray<Entry>): LogIndex =>
  entries.findLast((entry) =>
    isSecureBootstrap(entry) || (entry.payload._tag === "Command" && requiresKey(entry.payload.bytes))
  )
    ?.index ?? LogIndex.make(0)

const requiresKey = (bytes: Uint8Array): boolean =>
  Codec.hasAccess(bytes) &&
  Codec.batch.decode(bytes).access?.some((command) =>
    command._tag === "Close" || (command._tag === "RequireKey" && command.isRequired)
  ) === true
