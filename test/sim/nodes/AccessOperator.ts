/**
 * The simulated access administrator. Through random nodes, it creates, changes and revokes accounts and keys, and
 * enables and disables authentication. Half of the runs have no administrator, because a cluster without keys uses
 * different formats.
 *
 * In some runs, clients use these keys. The administrator then also distributes the cluster key file to the nodes, and
 * rotates it repeatedly.
 */
import { Effect } from "effect"
import type { AccessCommand } from "../../../src/access/AccessCommand.ts"
import type { ClusterKey } from "../../../src/net/ClusterKeyFile.ts"
import { enableAuthentication } from "../../../src/server/access/EnableAuthentication.ts"
import { pickAt } from "../../../src/sim/FaultSchedule.ts"
import type { Rng } from "../../../src/sim/Rng.ts"
import { isDriftBounded } from "../../../src/sim/Scenario.ts"
import { bootstrapsWithKey, isSecure, type Keyring } from "./ClientAuth.ts"
import type { NodeCluster } from "./NodeCluster.ts"
import type { NodeHost, Running } from "./NodeHost.ts"
import type { NodeScenario } from "./NodeScenario.ts"
import type { NodeStats } from "./NodeStats.ts"

/** Whether clients in this run only rotate their keys and keep their permissions, which must not disrupt them. */
const onlyKeysChange = ({ seed }: NodeScenario): boolean => seed % 16 === 10

export const accounts = ["ann", "bob", "cy"] as const

/** The account of the steady clients, which never changes. */
export const steadyAccount = "steady"

interface Context {
  readonly cluster: NodeCluster
  readonly keyring: Keyring
  readonly scenario: NodeScenario
  readonly stats: NodeStats
  readonly rng: Rng
}

type Request = (request: string) => AccessCommand

export class AccessOperator {
  readonly #context: Context
  readonly #isEnabled: boolean
  readonly #keyFiles: KeyFiles | null
  #waitMillis = pauseMillis
  #keys = 0
  /** A key that its client has replaced with a newer one. */
  #outdated: { readonly account: string; readonly key: string } | undefined

  constructor(context: Context) {
    const { cluster: { hosts }, rng, scenario } = this.#context = context
    this.#isEnabled = scenario.seed % 2 === 0 && scenario.scope !== "single"
    this.#keyFiles = isSecure(scenario) ? new KeyFiles(hosts, rng.fork()) : null
    if (bootstrapsWithKey(scenario)) this.#keyFiles?.copyToNew()
  }

  /**
   * Gives the cluster key to all remaining nodes, because a node with the key and an empty log refuses to connect to
   * nodes without it.
   */
  readonly end: Effect.Effect<void> = Effect.suspend(() =>
    Effect.forEach(this.#keyFiles?.copyToNew() ?? [], (host) => this.#context.cluster.crash(host), { discard: true })
  )

  /** Advances the administrator's timer by `millis`. */
  advance(millis: number): Effect.Effect<void> {
    this.#waitMillis -= millis
    const { cluster: { isOver, up }, keyring, rng, scenario } = this.#context
    if (!this.#isEnabled || isOver || up.length === 0 || this.#waitMillis > 0) return Effect.void
    // Frequent changes would end every wait, and make every node fetch the access table.
    const isCalm = scenario.scope === "minority" && keyring.has(steadyAccount)
    this.#waitMillis = (isCalm ? 5 : 1) * pauseMillis * (0.5 + rng.next())
    const running = pickAt(up, rng.next())
    return this.#keyFiles === null ? this.#submit(running, this.#draw()) : this.#manageKeys(running, this.#keyFiles)
  }

  /**
   * Distributes the cluster key, and then manages access keys, which clients can use only once all nodes have the
   * cluster key.
   */
  #manageKeys(running: Running, keyFiles: KeyFiles): Effect.Effect<void> {
    const { cluster, keyring, rng, scenario, stats } = this.#context
    if (!keyFiles.isEverywhere || rng.chance(0.2)) {
      const { host, isNew } = keyFiles.copy()
      stats.keyRotations = keyFiles.rotations
      // A node that started without the file must be restarted.
      return isNew ? Effect.asVoid(cluster.crash(host)) : Effect.void
    }
    const keyless = [...accounts, steadyAccount].find((account) => !keyring.has(account))
    if (keyless !== undefined) return this.#makeKey(running, keyless)
    if (this.#outdated !== undefined) return this.#revoke(running, this.#outdated)
    if (onlyKeysChange(scenario) || rng.chance(0.25)) return this.#makeKey(running, rng.pick(accounts))
    return rng.chance(0.1)
      ? this.#enableAuthentication(running)
      : this.#submit(running, this.#drawFor(rng.pick(accounts)))
  }

  #enableAuthentication({ node }: Running): Effect.Effect<void> {
    const change = (step: object) =>
      Effect.flatMap(
        node.changeAccess((request) => ({ ...step, request, by: "operator", from: "" }) as AccessCommand),
        ({ _tag }) => _tag === "AccessChanged" ? Effect.void : Effect.fail(_tag)
      )
    return this.#context.cluster.background(Effect.ignoreCause(enableAuthentication(node, true, change)))
  }

  #makeKey(running: Running, account: string): Effect.Effect<void> {
    const hash = `${this.#keys++}`.padStart(8, "0")
    const may = running.node.access().account(account)?.may ?? ["acquire:*"]
    const fields = { account, may, hash, endsAt: null, by: "operator", from: "" }
    const made = () => {
      const { keyring } = this.#context
      const older = keyring.get(account)
      if (older !== undefined) this.#outdated = { account, key: older }
      keyring.set(account, hash)
    }
    return this.#submit(running, (request) => ({ _tag: "MakeKey", request, ...fields }), made)
  }

  /** Revokes the old key. The client has the new one, but its open connections still use the old one. */
  #revoke(running: Running, outdated: { readonly account: string; readonly key: string }): Effect.Effect<void> {
    const revoked = () => {
      this.#outdated = undefined
    }
    return this.#submit(
      running,
      (request) => ({ _tag: "Revoke", request, ...outdated, by: "operator", from: "" }),
      revoked
    )
  }

  #submit({ node }: Running, command: Request, changed = () => {}): Effect.Effect<void> {
    const { cluster, stats } = this.#context
    const done = Effect.map(node.changeAccess(command), ({ _tag }) => {
      if (_tag !== "AccessChanged") return
      stats.accessChanges += 1
      changed()
    })
    // If the node crashes, the request may never complete.
    return Effect.asVoid(cluster.background(Effect.ignoreCause(Effect.timeoutOption(done, responseMillisMax))))
  }

  /**
   * Changes an account's permissions or revokes its keys. After an immediate revocation, the client may still rely on
   * its locks.
   */
  #drawFor(account: string): Request {
    const { keyring, rng, scenario } = this.#context
    const may = rng.pick([["acquire:*"], ["free:*"], ["acquire:lock1"], ["look:*"], ["admin"]])
    const limits = rng.pick([{}, {}, { locks: 2, waiters: 1 }, { locks: 0, waiters: 0 }])
    const now = !isDriftBounded(scenario) && rng.chance(0.5)
    const action = rng.pick(["set", "set", "set", "set anonymous", "end key", "end account", "open", "open"])
    return (request) => {
      const fields = { request, by: "operator", from: "" }
      if (action === "open") return { _tag: "Open", ...fields }
      if (action === "set") return { _tag: "SetRights", ...fields, account, may, limits }
      if (action === "set anonymous") return { _tag: "SetRights", ...fields, account: "anonymous", may }
      return {
        _tag: "Revoke",
        ...fields,
        account,
        key: action === "end key" ? keyring.get(account) ?? null : null,
        now
      }
    }
  }

  /** A command for a cluster without a cluster key, where authentication cannot be enabled. */
  #draw(): Request {
    const { rng } = this.#context
    const account = rng.pick(accounts)
    const may = rng.pick([["look:*"], ["acquire:lock1", "see"], ["admin"]])
    const limits = rng.pick([{}, { locks: 2 }, { locks: 0, sessions: 1 }])
    const hash = `${rng.between(0, 3)}${"0".repeat(7)}${this.#keys++}`
    const now = rng.chance(0.5)
    const action = rng.pick(["make", "make", "make", "set", "end key", "end account", "open", "open"])
    return (request) => {
      const fields = { request, by: "operator", from: "" }
      switch (action) {
        case "make":
          return { _tag: "MakeKey", ...fields, account, may: now ? may : null, hash, endsAt: null, limits }
        case "set":
          return { _tag: "SetRights", ...fields, account, may, limits }
        case "end key":
          return { _tag: "Revoke", ...fields, account, key: hash.slice(0, 8), now }
        case "end account":
          return { _tag: "Revoke", ...fields, account, key: null, now }
        default:
          return { _tag: "Open", ...fields }
      }
    }
  }
}

const pauseMillis = 150
const responseMillisMax = 10_000

const keyOf = (number: number): ClusterKey => ({
  pin: number.toString(16).padStart(64, "0"),
  privateKey: "",
  certificate: ""
})

/**
 * The cluster key file of each node. It is copied to one machine at a time, so nodes temporarily have different files.
 * The in-memory transport does not encrypt, but nodes advertise and compare their keys as they do over TCP.
 */
class KeyFiles {
  readonly #hosts: ReadonlyArray<NodeHost>
  readonly #rng: Rng
  /** The file being distributed, with the newest key first. */
  #current: ReadonlyArray<ClusterKey> = [keyOf(1)]
  rotations = 0

  constructor(hosts: ReadonlyArray<NodeHost>, rng: Rng) {
    this.#hosts = hosts
    this.#rng = rng
  }

  /** Whether every machine has some version of the file. */
  get isEverywhere(): boolean {
    return this.#hosts.every(({ keys }) => keys !== null)
  }

  /** Copies the file to all machines that have none, and returns them. */
  copyToNew(): ReadonlyArray<NodeHost> {
    const missing = this.#hosts.filter(({ keys }) => keys === null)
    for (const host of missing) host.keys = this.#current
    return missing
  }

  /** Copies the file to one more machine. Once all have it, starts distributing the next version. */
  copy(): { readonly host: NodeHost; readonly isNew: boolean } {
    const missing = this.#hosts.filter(({ keys }) => keys !== this.#current)
    if (missing.length === 0) {
      this.#current = this.#next()
      return this.copy()
    }
    const host = pickAt(missing, this.#rng.next())
    const isNew = host.keys === null
    host.keys = this.#current
    return { host, isNew }
  }

  /**
   * Returns the next version of the key file. A rotation takes two versions: the new key followed by the old key, and
   * then the new key alone.
   */
  #next(): ReadonlyArray<ClusterKey> {
    const [newest, old] = this.#current
    if (old === undefined) return [keyOf(this.rotations + 2), newest!]
    this.rotations += 1
    return [newest!]
  }
}
