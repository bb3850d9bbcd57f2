/**
 * Checks that a revoked key works nowhere while a minority is faulty. The program keeps every key that has been issued,
 * and tries the revoked ones on every node.
 */
import { Effect } from "effect"
import { CurrentCaller } from "../../../src/server/access/Caller.ts"
import { callerOf } from "./ClientAuth.ts"
import type { ProgramContext } from "./NodeHarness.ts"
import type { Running } from "./NodeHost.ts"

/** The bound of `docs/operate/accounts.md`. */
const revocationMillisMax = 1_000

export const runRevokedKeys = Effect.fnUntraced(function*(context: ProgramContext) {
  const { cluster, isClosing, keyring, now, oracle: { accountModel } } = context
  const revokedAt = new Map<string, number>()
  while (!isClosing()) {
    yield* Effect.sleep(200)
    for (const key of keyring.values()) if (!revokedAt.has(key)) revokedAt.set(key, Infinity)
    for (const [key, at] of revokedAt) {
      if (accountModel.accountOf(key, accountModel.changes) === null) revokedAt.set(key, Math.min(at, now()))
    }
    for (const { id, running } of cluster.hosts) {
      const keys = [...revokedAt].flatMap(([key, at]) => now() - at > revocationMillisMax ? key : [])
      const key = keys.find((one) => running?.node.access().holderOf(one) !== undefined) ?? keys.at(-1)
      if (running !== undefined && key !== undefined) running.fork(tryKey(context, id, running, key))
    }
  }
})

/** The request stands for one on an open connection, which is not authenticated again. */
const tryKey = ({ host, keyring, stats, violations }: ProgramContext, id: string, { auth }: Running, key: string) => {
  stats.revokedKeyUses += 1
  return auth.locks.openSession({ ttlMs: 100, label: host.name }).pipe(
    Effect.map(() => violations.report(`a revoked key works: ${id} accepts ${key}`)),
    Effect.ignore,
    Effect.provideService(CurrentCaller, { ...callerOf(keyring, host), key })
  )
}
