/**
 * What the inputs of both ports share: their type, their connections, and the mutation of valid bytes.
 */
import { once } from "node:events"
import { connect, type Socket } from "node:net"
import type { Rng } from "../../../src/sim/Rng.ts"
import { GrpcClient } from "../../ports/etcd/support/GrpcClient.ts"
import type { PortAddress } from "../../support/Cluster.ts"

/** Resolves to a short description of the response, once the node has processed the input. */
export type Input = (connections: Connections) => Promise<string>

export type Inputs = Readonly<Record<string, Input>>

/** Opens connections to the node, which stay open until the input has been measured. */
export class Connections {
  readonly #addresses: { readonly redis: PortAddress; readonly etcd: PortAddress }
  readonly #accessKey: string | undefined
  readonly #open: Array<{ readonly destroy: () => unknown }> = []

  constructor(redis: PortAddress, etcd: PortAddress, accessKey?: string) {
    this.#accessKey = accessKey
    this.#addresses = { redis, etcd }
  }

  async redis(): Promise<Socket> {
    const socket = connect(this.#addresses.redis).setEncoding("latin1").on("error", () => {})
    this.#open.push(socket)
    await once(socket, "connect")
    return socket
  }

  etcd(): GrpcClient {
    const { host, port } = this.#addresses.etcd
    const client = new GrpcClient(`${host}:${port}`)
    if (this.#accessKey !== undefined) client.metadata = { token: this.#accessKey }
    this.#open.push(client.session)
    return client
  }

  close(): void {
    for (const connection of this.#open.splice(0)) connection.destroy()
  }
}

export const times = <A>(count: number, make: (at: number) => A): Array<A> =>
  Array.from({ length: count }, (_, at) => make(at))

/** Runs `work` for each number below `count`, `concurrency` at a time. */
export const repeat = async <A>(count: number, concurrency: number, work: (at: number) => Promise<A>) => {
  const results: Array<A> = []
  let started = 0
  await Promise.all(times(concurrency, async () => {
    // oxlint-disable-next-line no-await-in-loop -- this limits the concurrency
    while (started < count) results.push(await work(started++))
  }))
  return results
}

/** Line ends, RESP markers, digits, and the limits of a varint byte. */
const specialBytes = [0, 10, 13, 36, 42, 45, 48, 57, 127, 128, 255]

/** Replaces, inserts or removes up to three bytes. */
export const mutate = (rng: Rng, valid: Buffer): Buffer => {
  const bytes = [...valid]
  for (let edits = rng.between(1, 3); edits > 0; edits--) {
    const inserted = rng.chance(0.8) ? [rng.chance(0.7) ? rng.pick(specialBytes) : rng.between(0, 255)] : []
    bytes.splice(rng.between(0, bytes.length), rng.between(0, 1), ...inserted)
  }
  return Buffer.from(bytes)
}
