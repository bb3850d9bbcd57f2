/**
 * The cluster key file of each node. Somebody copies it from machine to machine, so for a while the nodes have
 * different ones. In memory nothing is encrypted, but the nodes name their keys and compare them as over TCP.
 */
import type { ClusterKey } from "../../../src/net/ClusterKey.ts"
import { pickAt } from "../../../src/sim/Fault.ts"
import type { Rng } from "../../../src/sim/Rng.ts"
import type { NodeHost } from "./NodeHost.ts"

const keyOf = (number: number): ClusterKey => ({
  pin: number.toString(16).padStart(64, "0"),
  privateKey: "",
  certificate: ""
})

export class KeyFiles {
  readonly #hosts: ReadonlyArray<NodeHost>
  readonly #rng: Rng
  /** What is copied to each machine, the newest key first. */
  #present: ReadonlyArray<ClusterKey> = [keyOf(1)]
  rotations = 0

  constructor(hosts: ReadonlyArray<NodeHost>, rng: Rng) {
    this.#hosts = hosts
    this.#rng = rng
  }

  /** Whether every machine has had the file. */
  get isEverywhere(): boolean {
    return this.#hosts.every(({ keys }) => keys !== null)
  }

  /** Copies the file to all machines that have none. Returns them. */
  copyToNew(): ReadonlyArray<NodeHost> {
    const missing = this.#hosts.filter(({ keys }) => keys === null)
    for (const host of missing) host.keys = this.#present
    return missing
  }

  /** Copies the file to one more machine. When all have it, makes the next one. */
  copy(): { readonly host: NodeHost; readonly isNew: boolean } {
    const missing = this.#hosts.filter(({ keys }) => keys !== this.#present)
    if (missing.length === 0) {
      this.#present = this.#next()
      return this.copy()
    }
    const host = pickAt(missing, this.#rng.next())
    const isNew = host.keys === null
    host.keys = this.#present
    return { host, isNew }
  }

  /** First a new key in front of the old one, then the new one alone. */
  #next(): ReadonlyArray<ClusterKey> {
    const [newest, old] = this.#present
    if (old === undefined) return [keyOf(this.rotations + 2), newest!]
    this.rotations += 1
    return [newest!]
  }
}
