/**
 * Detects that the configured addresses reach different clusters, which would grant the same lock independently.
 *
 * A node counts only while it reports a cluster ID and a leader. A restore changes the ID, so what an earlier
 * connection has reported counts only after a new dial has confirmed it.
 */
import { Deferred, Effect } from "effect"
import type { Outcome } from "../../api/rpc/StreamProtocol.ts"
import type { DialOptions, NetworkTransport } from "../transport/NetworkTransport.ts"
import type { Fork } from "./ClientSession.ts"

/** An address, and the ID of the cluster that it reaches. */
export type Sighting = readonly [address: string, clusterId: string]

interface Options {
  readonly transport: NetworkTransport
  readonly fork: Fork
  readonly addresses: () => ReadonlyArray<string>
  /** What the open connections report. */
  readonly current: () => ReadonlyArray<Sighting>
  /** Called with the sightings while they conflict, and otherwise with null. */
  readonly onUpdate: (conflict: ReadonlyArray<Sighting> | null) => void
}

const confirmIntervalMillis = 1_000
const confirmTimeoutMillis = 2_000

export class ClusterConflict {
  readonly #options: Options
  /** The latest cluster ID of each address. */
  readonly #remembered = new Map<string, string>()
  /** The results of the latest dials. Empty unless the remembered IDs differ. */
  #confirmed: ReadonlyArray<Sighting> = []
  #isConfirming = false

  constructor(options: Options) {
    this.#options = options
  }

  /** Records what a connection to this address reports. Null if its node knows no cluster or no leader. */
  record(address: string, clusterId: string | null): void {
    if (clusterId === null) this.#remembered.delete(address)
    else this.#remembered.set(address, clusterId)
    this.update()
  }

  /** Called when a connection has ended or the addresses have changed. */
  update(): void {
    const { addresses, current, fork, onUpdate } = this.#options
    const configured = addresses()
    for (const address of this.#remembered.keys()) if (!configured.includes(address)) this.#remembered.delete(address)
    const open = current().filter(([address]) => configured.includes(address))
    const confirmed = this.#confirmed.filter(([address, id]) => this.#remembered.get(address) === id)
    const sightings = [...open, ...confirmed]
    onUpdate(differ(sightings) ? sightings : null)
    if (this.#isConfirming || !differ([...this.#remembered])) return
    this.#isConfirming = true
    fork(this.#confirm)
  }

  readonly #confirm: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { current, transport } = this.#options
    while (differ([...this.#remembered])) {
      const open = new Map(current())
      const identify = (address: string) =>
        Effect.map(open.has(address) ? Effect.succeed(open.get(address)!) : clusterAt(transport, address), (id) => {
          this.#confirmed = this.#confirmed.filter(([other]) => other !== address)
          if (id !== null) this.#confirmed = [...this.#confirmed, [address, id]]
          this.record(address, id)
        })
      yield* Effect.forEach([...this.#remembered.keys()], identify, { concurrency: "unbounded", discard: true })
      yield* Effect.sleep(confirmIntervalMillis)
    }
    this.#confirmed = []
    this.#isConfirming = false
  })
}

const differ = (sightings: ReadonlyArray<Sighting>): boolean => sightings.some(([, id]) => id !== sightings[0]![1])

/** Opens a stream only to read the node's state. Returns null without a response, a cluster ID or a leader. */
const clusterAt = (transport: NetworkTransport, address: string): Effect.Effect<string | null> =>
  Effect.suspend(() => {
    const result = Deferred.makeUnsafe<string | null>()
    const report = (leader: string | null, clusterId: string | undefined) =>
      void Deferred.doneUnsafe(result, Effect.succeed(leader ? clusterId ?? null : null))
    const onOutcomes = (outcomes: ReadonlyArray<Outcome>) => {
      for (const outcome of outcomes) if (outcome._tag === "Leader") report(outcome.address, outcome.clusterId)
    }
    const options: DialOptions = { kind: "stream", onNode: ({ leader }, clusterId) => report(leader, clusterId) }
    return Effect.andThen(transport.connect(address, onOutcomes, options), Deferred.await(result))
  }).pipe(Effect.scoped, Effect.timeout(confirmTimeoutMillis), Effect.orElseSucceed(() => null))
