/**
 * The administrator of the cluster: makes accounts and keys, changes and revokes them, and closes and opens the
 * cluster, by asking any node. In half of the runs there is none, because the formats of a cluster without keys differ.
 *
 * In some runs programs get these keys. There the administrator also copies the cluster key file to the nodes, and a
 * new one again and again.
 */
import { Effect } from "effect"
import type { AccessCommand } from "../../../src/access/AccessCommand.ts"
import { close } from "../../../src/server/access/Closing.ts"
import { pickAt } from "../../../src/sim/Fault.ts"
import type { Rng } from "../../../src/sim/Rng.ts"
import { isPunctual, type Scenario } from "../../../src/sim/Scenario.ts"
import { isFoundedClosed, isSecure, type Keyring } from "./ClientAuth.ts"
import { KeyFiles } from "./KeyFiles.ts"
import type { NodeCluster } from "./NodeCluster.ts"
import type { Running } from "./NodeHost.ts"
import type { NodeTally } from "./NodeTally.ts"

/** In some runs programs change their keys, and keep their rights: that must cost them nothing. */
const onlyKeysChange = ({ seed }: Scenario): boolean => seed % 16 === 10

export const accounts = ["ann", "bob", "cy"] as const

interface Context {
  readonly cluster: NodeCluster
  readonly keyring: Keyring
  readonly scenario: Scenario
  readonly tally: NodeTally
  readonly rng: Rng
}

type Request = (request: string) => AccessCommand

export class AccessOperator {
  readonly #context: Context
  readonly #isThere: boolean
  readonly #keyFiles: KeyFiles | null
  #waitMillis = pauseMillis
  #keys = 0
  /** An older key of an account whose program has a newer one by now. */
  #outdated: { readonly account: string; readonly key: string } | undefined

  constructor(context: Context) {
    const { cluster: { hosts }, rng, scenario } = this.#context = context
    this.#isThere = scenario.seed % 2 === 0
    this.#keyFiles = isSecure(scenario) ? new KeyFiles(hosts, rng.fork()) : null
    if (isFoundedClosed(scenario)) this.#keyFiles?.copyToNew()
  }

  /** A node with the key and an empty log links with no node without it. So all get it now. Nothing else changes. */
  readonly end: Effect.Effect<void> = Effect.suspend(() =>
    Effect.forEach(this.#keyFiles?.copyToNew() ?? [], (host) => this.#context.cluster.crash(host), { discard: true })
  )

  /** Called when so much time has passed. */
  pass(millis: number): Effect.Effect<void> {
    this.#waitMillis -= millis
    const { cluster: { isOver, up }, rng } = this.#context
    if (!this.#isThere || isOver || up.length === 0 || this.#waitMillis > 0) return Effect.void
    this.#waitMillis = pauseMillis * (0.5 + rng.next())
    const running = pickAt(up, rng.next())
    return this.#keyFiles === null ? this.#ask(running, this.#draw()) : this.#look(running, this.#keyFiles)
  }

  /** Programs can use keys only when the nodes have the cluster key. */
  #look(running: Running, keyFiles: KeyFiles): Effect.Effect<void> {
    const { cluster, keyring, rng, scenario, tally } = this.#context
    if (!keyFiles.isEverywhere || rng.chance(0.2)) {
      const { host, isNew } = keyFiles.copy()
      tally.keyRotations = keyFiles.rotations
      // A node that started without the file has to start again.
      return isNew ? cluster.crash(host) : Effect.void
    }
    const keyless = accounts.find((account) => !keyring.has(account))
    if (keyless !== undefined) return this.#makeKey(running, keyless)
    if (this.#outdated !== undefined) return this.#revoke(running, this.#outdated)
    if (onlyKeysChange(scenario) || rng.chance(0.25)) return this.#makeKey(running, rng.pick(accounts))
    return rng.chance(0.1) ? this.#close(running) : this.#ask(running, this.#drawFor(rng.pick(accounts)))
  }

  #close({ node }: Running): Effect.Effect<void> {
    const change = (step: object) =>
      Effect.flatMap(
        node.changeAccess((request) => ({ ...step, request, by: "operator", from: "" }) as AccessCommand),
        ({ _tag }) => _tag === "AccessChanged" ? Effect.void : Effect.fail(_tag)
      )
    return this.#context.cluster.beside(Effect.ignoreCause(close(node, true, change)))
  }

  #makeKey(running: Running, account: string): Effect.Effect<void> {
    const hash = `${this.#keys++}`.padStart(8, "0")
    const may = running.node.access().account(account)?.may ?? ["acquire:*"]
    const asked = { account, may, hash, endsAt: null, by: "operator", from: "" }
    const made = () => {
      const { keyring } = this.#context
      const older = keyring.get(account)
      if (older !== undefined) this.#outdated = { account, key: older }
      keyring.set(account, hash)
    }
    return this.#ask(running, (request) => ({ _tag: "MakeKey", request, ...asked }), made)
  }

  /** The program has its new key. Its connections still have the old one. */
  #revoke(running: Running, outdated: { readonly account: string; readonly key: string }): Effect.Effect<void> {
    const revoked = () => {
      this.#outdated = undefined
    }
    return this.#ask(
      running,
      (request) => ({ _tag: "Revoke", request, ...outdated, by: "operator", from: "" }),
      revoked
    )
  }

  #ask({ node }: Running, command: Request, changed = () => {}): Effect.Effect<void> {
    const { cluster, tally } = this.#context
    const done = Effect.map(node.changeAccess(command), ({ _tag }) => {
      if (_tag !== "AccessChanged") return
      tally.accessChanges += 1
      changed()
    })
    // If the node crashes, the request may stay unanswered.
    return Effect.asVoid(cluster.beside(Effect.ignoreCause(Effect.timeoutOption(done, answerMillisMax))))
  }

  /** Some account loses or gets a right, or its keys. Who is revoked at once may still rely on its locks. */
  #drawFor(account: string): Request {
    const { keyring, rng, scenario } = this.#context
    const may = rng.pick([["acquire:*"], ["free:*"], ["acquire:lock1"], ["look:*"], ["admin"]])
    const limits = rng.pick([{}, {}, { locks: 2, waiters: 1 }, { locks: 0, waiters: 0 }])
    const now = !isPunctual(scenario) && rng.chance(0.5)
    const does = rng.pick(["set", "set", "set", "set anonymous", "end key", "end account", "open", "open"])
    return (request) => {
      const asked = { request, by: "operator", from: "" }
      if (does === "open") return { _tag: "Open", ...asked }
      if (does === "set") return { _tag: "SetRights", ...asked, account, may, limits }
      if (does === "set anonymous") return { _tag: "SetRights", ...asked, account: "anonymous", may }
      return { _tag: "Revoke", ...asked, account, key: does === "end key" ? keyring.get(account) ?? null : null, now }
    }
  }

  /** Nodes without a cluster key have no closed cluster. */
  #draw(): Request {
    const { rng } = this.#context
    const account = rng.pick(accounts)
    const may = rng.pick([["look:*"], ["acquire:lock1", "see"], ["admin"]])
    const limits = rng.pick([{}, { locks: 2 }, { locks: 0, sessions: 1 }])
    const hash = `${rng.between(0, 3)}${"0".repeat(7)}${this.#keys++}`
    const now = rng.chance(0.5)
    const does = rng.pick(["make", "make", "make", "set", "end key", "end account", "open", "open"])
    return (request) => {
      const asked = { request, by: "operator", from: "" }
      switch (does) {
        case "make":
          return { _tag: "MakeKey", ...asked, account, may: now ? may : null, hash, endsAt: null, limits }
        case "set":
          return { _tag: "SetRights", ...asked, account, may, limits }
        case "end key":
          return { _tag: "Revoke", ...asked, account, key: hash.slice(0, 8), now }
        case "end account":
          return { _tag: "Revoke", ...asked, account, key: null, now }
        default:
          return { _tag: "Open", ...asked }
      }
    }
  }
}

const pauseMillis = 150
const answerMillisMax = 10_000
