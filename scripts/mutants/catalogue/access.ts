/**
 * Bugs in accounts and keys, and in their part of entries and snapshots.
 */
import type { Mutant } from "../Mutant.ts"

export const accessMutants: ReadonlyArray<Mutant> = [
  {
    name: "an account that comes out of a snapshot has lost its keys",
    file: "node/LockStore.ts",
    from: "          accessTable = accessIn(restoring.parts())\n",
    to: "          accessTable = accessIn([])\n",
    drive: "node"
  },
  {
    name: "each node writes down by its own clock when a key was made",
    file: "node/LockStore.ts",
    from: "accessTable.applyAll(access, note?.wallMillis ?? 0)",
    to: "accessTable.applyAll(access, Date.now())",
    drive: "node"
  },
  {
    name: "a node that starts on a snapshot counts the changes of access anew",
    file: "access/AccessTable.ts",
    from: "    this.#changes = state.changes\n",
    to: "    this.#changes = 0\n",
    drive: "node"
  },
  {
    name: "whoever has the id of a session may use it, whatever account it belongs to",
    file: "server/cluster/SessionIds.ts",
    from: "  const own = account === null && !text.includes(\"\\0\") ? text : `${account ?? \"\"}\\0${text}`\n",
    to: "  const own = account === null ? text : text\n",
    drive: "node",
    needsAccounts: true
  },
  {
    name: "an account gets locks to which it has no right",
    file: "server/access/Required.ts",
    from: "      return isAllowed ? null : { kind: right, name }\n",
    to: "      return isAllowed || right === \"acquire\" ? null : { kind: right, name }\n",
    drive: "node",
    needsAccounts: true
  },
  {
    name: "a closed cluster serves clients without a key",
    file: "server/access/Guard.ts",
    from: "const isOpen = !table.isClosed && ",
    to: "const isOpen = ",
    drive: "node",
    needsAccounts: true
  },
  {
    name: "an account whose keys have ended gets one more lock",
    file: "lock/AcquireRules.ts",
    from: "session === undefined || session.isLeft || session.isOver(state.time)",
    to: "session === undefined || session.isLeft",
    drive: "node",
    needsAccounts: true
  },
  {
    name: "nodes accept only the newest cluster key of their file",
    file: "node/transport/Handshake.ts",
    from: "  const common = pins.find((pin) => others.has(pin))\n",
    to: "  const common = pins.slice(0, 1).find((pin) => others.has(pin))\n",
    drive: "node",
    needsAccounts: true
  },
  {
    name: "a snapshot forgets to which account a session belongs",
    file: "lock/snapshot/RecordReader.ts",
    from: "flags & sessionFlags.account ? from.text() : undefined",
    to: "flags & sessionFlags.account ? (from.text(), undefined) : undefined",
    drive: "node",
    needsAccounts: true
  },
  {
    name: "the waits of a session that gets an account later are not counted",
    file: "lock/AccountRules.ts",
    from: "  use.waits += session.waits\n",
    to: "",
    test: "test/server/access/Rules.test.ts"
  },
  {
    name: "a key that is revoked at once frees nothing while its account has another one",
    file: "access/AccessTable.ts",
    from: "if (isNow || !this.#accounts",
    to: "if (!this.#accounts",
    test: "test/server/access/Rules.test.ts"
  },
  {
    name: "an account is refused for as long as the clock was set back",
    file: "server/access/Rates.ts",
    from: "Math.max(0, now - bucket.at)",
    to: "(now - bucket.at)",
    test: "test/server/access/Rules.test.ts"
  },
  {
    name: "what was begun with a key goes on when the key has ended",
    file: "server/access/Lookout.ts",
    from: " && now < watch.endsAt",
    to: "",
    test: "test/server/access/Rules.test.ts"
  },
  {
    name: "a new cluster key ends the logins of browsers before the old one has gone",
    file: "server/access/Logins.ts",
    from: "all.some((secret)",
    to: "all.slice(0, 1).some((secret)",
    test: "test/server/access/Rules.test.ts"
  },
  {
    name: "an acquire may name the locks of another account as those that it keeps",
    file: "lock/Addressing.ts",
    from: "holder !== undefined && holder.session.account === account",
    to: "holder !== undefined",
    test: "test/server/access/Neighbours.test.ts"
  },
  {
    name: "limits of anonymous count for nobody",
    file: "server/cluster/SessionIds.ts",
    from: "limits === undefined ? undefined : { account: anonymous }",
    to: "limits === undefined ? undefined : undefined",
    test: "test/server/access/Neighbours.test.ts"
  }
]
