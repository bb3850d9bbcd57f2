/**
 * Tests that the snapshot and the whole log determine whether a node may start without a cluster key.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import type { AccessCommand } from "../../../src/access/AccessCommand.ts"
import { empty, initialWithAuthentication } from "../../../src/access/AccessState.ts"
import { AccessTable } from "../../../src/access/AccessTable.ts"
import * as Codec from "../../../src/node/codec/Codec.ts"
import { newClusterIdOf } from "../../../src/node/SecureBootstrap.ts"
import * as StartupChecks from "../../../src/node/StartupChecks.ts"
import { type Entry, LogIndex, Term } from "../../../src/raft/Entry.ts"
import { ClusterKeys } from "../../../src/transport/keys/ClusterKeys.ts"
import { tlsDefaults } from "../../support/TlsDefaults.ts"

const origin = { request: "a/b/1", by: "operator", from: "" }
const close: AccessCommand = { _tag: "Close", ...origin }
const open: AccessCommand = { _tag: "Open", ...origin }
const require = (isRequired: boolean): AccessCommand => ({ _tag: "RequireKey", ...origin, isRequired })

const at = (index: number, payload: Entry["payload"]): Entry => ({
  index: LogIndex.make(index),
  term: Term.make(1),
  time: 0,
  payload
})

const entryOf = (command: AccessCommand, index: number) =>
  at(index + 2, {
    _tag: "Command",
    bytes: Codec.batch.encode({ commands: [], access: [command], note: { wallMillis: 0, historyMax: 0 } })
  })

const bootstrapEntry = (hasKey: boolean) =>
  at(1, { _tag: "Config", membership: { clusterId: newClusterIdOf("1", hasKey), members: [] } })

const startsOn = (access: AccessTable, entries: ReadonlyArray<Entry>) =>
  Effect.map(Effect.exit(StartupChecks.checkKey(access, entries)), Exit.isSuccess).pipe(
    Effect.provide(tlsDefaults)
  )

it.effect("A node without the cluster key starts only if its data does not require authentication", () =>
  Effect.gen(function*() {
    const ofLog = (hasKey: boolean, ...commands: ReadonlyArray<AccessCommand>) =>
      startsOn(new AccessTable(), [bootstrapEntry(hasKey), ...commands.map(entryOf)])
    assert.isTrue(yield* ofLog(false))
    assert.isFalse(yield* ofLog(true))
    assert.isFalse(yield* ofLog(false, require(true), close))
    assert.isTrue(yield* ofLog(true, open))
    assert.isFalse(yield* ofLog(true, open, close))
    // Authentication was about to be enabled, but that was abandoned.
    assert.isTrue(yield* ofLog(false, require(true), require(false)))
    assert.isTrue(yield* startsOn(new AccessTable(empty), []))
    assert.isFalse(yield* startsOn(new AccessTable(initialWithAuthentication), []))
    assert.isTrue(yield* startsOn(new AccessTable(initialWithAuthentication), [entryOf(open, 7)]))
  }))

it.effect("A node with the cluster key starts on any data", () =>
  Effect.gen(function*() {
    assert.isTrue(yield* startsOn(new AccessTable(initialWithAuthentication), [bootstrapEntry(true)]))
  }).pipe(Effect.provideService(ClusterKeys, Effect.succeed([]))))
