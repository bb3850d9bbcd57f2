/** Backups, access tables and requests for the tests of the Kubernetes restore. */
import { Effect } from "effect"
import { TestConsole } from "effect/testing"
import { type Account, initialWithAuthentication, type Key } from "../../../src/access/AccessState.ts"
import { AccessTable } from "../../../src/access/AccessTable.ts"
import type { Backup } from "../../../src/cli/kubernetes/Backup.ts"
import type { Installation } from "../../../src/cli/kubernetes/Installation.ts"
import type { Request } from "../../../src/cli/kubernetes/Plan.ts"
import { makePlan } from "../../../src/cli/kubernetes/RestorePlanner.ts"
import { restore } from "../../../src/cli/kubernetes/RestoreProcedure.ts"

export const key = (hash: string, endsAt: number | null = null): Key => ({ hash, madeAt: 0, endsAt })

/** A table that requires authentication, after this number of changes. */
export const secured = (changes: number, ...accounts: ReadonlyArray<Partial<Account>>): AccessTable =>
  new AccessTable({ ...initialWithAuthentication, changes, accounts: accounts.map(accountOf) })

const accountOf = (fields: Partial<Account>): Account => ({
  name: "ci",
  madeAt: 0,
  may: ["admin"],
  keys: [],
  ...fields
})

export const voter = { nodeId: "", raft: "", voter: true }

export const old = (facts: Partial<Backup> = {}): Backup => ({
  clusterId: "old",
  file: "export",
  sha256: "",
  members: [voter],
  term: 2,
  index: 50,
  lastToken: 9,
  wallMillis: 0,
  longestTtlMs: 0,
  access: secured(0),
  ...facts
})

export const defaults: Request = {
  backup: old({ file: "backup" }),
  replace: [],
  discard: [],
  acceptWiderAccess: false,
  tokensAbove: 0,
  longestTtl: 0,
  grantNow: false,
  forgetKeys: false,
  acceptOldBackup: false
}

export const run = (installation: Installation, request: Partial<Request> = {}) =>
  Effect.flatMap(makePlan(installation, { ...defaults, ...request }), ({ plan }) => restore(installation, plan))

export const errorOf = (installation: Installation, request: Partial<Request> = {}) =>
  Effect.map(Effect.flip(run(installation, request)), ({ message }) => message)

export const stderr = Effect.map(TestConsole.errorLines, (lines) => lines.join("\n"))
