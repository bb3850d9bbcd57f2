/**
 * Bugs in accounts and keys, including their log entries and snapshots.
 */
import type { Mutant } from "../Mutant.ts"

export const accessMutants: ReadonlyArray<Mutant> = [
  {
    name: "an account restored from a snapshot has no keys",
    file: "node/LockStore.ts",
    from: "          accessTable = accessIn(restoring.parts())\n",
    to: "          accessTable = accessIn([])\n",
    drive: "node"
  },
  {
    name: "each node dates a new key with its own clock",
    file: "node/LockStore.ts",
    from: "accessTable.applyAll(access, note?.wallMillis ?? 0)",
    to: "accessTable.applyAll(access, Date.now())",
    drive: "node"
  },
  {
    name: "a node restored from a snapshot resets its count of access changes",
    file: "access/AccessTable.ts",
    from: "    this.#changes = state.changes\n",
    to: "    this.#changes = 0\n",
    drive: "node"
  },
  {
    name: "a session ID is usable from any account",
    file: "server/locks/SessionIds.ts",
    from: "  const own = account === null && !text.includes(\"\\0\") ? text : `${account ?? \"\"}\\0${text}`\n",
    to: "  const own = account === null ? text : text\n",
    drive: "node",
    needsAccounts: true
  },
  {
    name: "an account acquires locks without permission",
    file: "server/access/RequiredPermissions.ts",
    from: "      return isAllowed ? null : { kind: right, name }\n",
    to: "      return isAllowed || right === \"acquire\" ? null : { kind: right, name }\n",
    drive: "node",
    needsAccounts: true
  },
  {
    name: "a cluster with authentication enabled serves clients without a key",
    file: "server/access/AuthorizationGuard.ts",
    from: "const isOpen = !table.requiresAuthentication && ",
    to: "const isOpen = ",
    drive: "node",
    needsAccounts: true
  },
  {
    name: "an account whose keys were revoked gets one more lock",
    file: "lock/AcquireRules.ts",
    from: "session === undefined || session.hasClientLeft || session.isOver(state.time)",
    to: "session === undefined || session.hasClientLeft",
    drive: "node",
    needsAccounts: true
  },
  {
    name: "nodes accept only the newest cluster key in their file",
    file: "transport/Handshake.ts",
    from: "  const common = pins.find((pin) => others.has(pin))\n",
    to: "  const common = pins.slice(0, 1).find((pin) => others.has(pin))\n",
    drive: "node",
    needsAccounts: true
  },
  {
    name: "a snapshot loses the account of a session",
    file: "lock/snapshot/RecordReader.ts",
    from: "flags & sessionFlags.account ? from.text() : undefined",
    to: "flags & sessionFlags.account ? (from.text(), undefined) : undefined",
    drive: "node",
    needsAccounts: true
  },
  {
    name: "waiters are not counted when a session gets its account later",
    file: "lock/AccountRules.ts",
    from: "  use.waits += session.waits\n",
    to: "",
    test: "test/server/access/Rules.test.ts"
  },
  {
    name: "an immediate key revocation releases nothing if the account has another key",
    file: "access/AccessTable.ts",
    from: "if (isNow || (keys.length",
    to: "if ((keys.length",
    test: "test/server/access/Rules.test.ts"
  },
  {
    name: "the rate limiter blocks an account after the clock steps backward",
    file: "server/access/RateLimiter.ts",
    from: "Math.max(0, now - bucket.at)",
    to: "(now - bucket.at)",
    test: "test/server/access/Rules.test.ts"
  },
  {
    name: "a running request survives the expiry of its key",
    file: "server/access/RevocationWatcher.ts",
    from: " && now < watch.endsAt",
    to: "",
    test: "test/server/access/Rules.test.ts"
  },
  {
    name: "an identity token is accepted for any audience",
    file: "server/identity/JwtVerifier.ts",
    from: "audience: [...audiences],",
    to: "",
    test: "test/server/identity/JwtVerifier.test.ts"
  },
  {
    name: "a cached identity token outlives its signing key",
    file: "server/identity/JwtVerifier.ts",
    from: " && !known.verified.signingKey.isWithdrawn",
    to: "",
    test: "test/server/identity/JwtVerifier.test.ts"
  },
  {
    name: "unknown key IDs cause downloads more often than every ten seconds",
    file: "server/identity/IssuerKeys.ts",
    from: "Effect.sleep(fetchIntervalMillisMin)",
    to: "Effect.sleep(5_000)",
    test: "test/server/identity/IssuerKeys.test.ts"
  },
  {
    name: "a signing key is identified by its JSON text",
    file: "server/identity/IssuerClient.ts",
    from: "[{ thumbprint, jwk }]",
    to: "[{ thumbprint: thumbprint + JSON.stringify(jwk), jwk }]",
    test: "test/server/identity/JwtVerifier.test.ts"
  },
  {
    name: "saved signing keys replace downloaded ones",
    file: "server/identity/IssuerKeys.ts",
    from: " || this.#iss !== null) return",
    to: ") return",
    test: "test/server/identity/IssuerKeys.test.ts"
  },
  {
    name: "a restart resets the age of the signing keys",
    file: "server/identity/IssuerKeys.ts",
    from: "this.#now() - ageMillis",
    to: "this.#now()",
    test: "test/server/identity/IssuerKeys.test.ts"
  },
  {
    name: "accounts are applied over a concurrent change",
    file: "access/AccessTable.ts",
    from: "command.ifChanges !== this.#changes",
    to: "false",
    test: "test/access/ApplyAccounts.test.ts"
  },
  {
    name: "a new cluster key invalidates browser logins while the old key is still valid",
    file: "server/access/BrowserLogins.ts",
    from: "all.some((secret)",
    to: "all.slice(0, 1).some((secret)",
    test: "test/server/access/Rules.test.ts"
  },
  {
    name: "an acquire can list another account's locks as held",
    file: "lock/CommandRewriting.ts",
    from: "holder !== undefined && holder.session.account === account",
    to: "holder !== undefined",
    test: "test/server/access/AccountIsolation.test.ts"
  },
  {
    name: "the limits of the anonymous account are not enforced",
    file: "server/locks/SessionIds.ts",
    from: "limits === undefined ? undefined : { account: anonymous }",
    to: "limits === undefined ? undefined : undefined",
    test: "test/server/access/AccountIsolation.test.ts"
  },
  {
    name: "a key ID stays unknown after a refresh that did not look for it",
    file: "server/identity/IssuerKeys.ts",
    from: "      this.#requested.clear()\n",
    to: "",
    test: "test/server/identity/IssuerKeys.test.ts"
  },
  {
    name: "a refresh forgets which signing keys the verified tokens refer to",
    file: "server/identity/IssuerKeys.ts",
    from: "previous.get(thumbprint) ?? { isWithdrawn: false }",
    to: "{ isWithdrawn: false }",
    test: "test/server/identity/IssuerKeys.test.ts"
  },
  {
    name: "an issuer counts as down after it has recovered",
    file: "server/identity/IssuerKeys.ts",
    from: "    this.#failure = null\n",
    to: "",
    test: "test/server/identity/IssuerKeys.test.ts"
  }
]
