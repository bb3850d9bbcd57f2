/**
 * One cycle: an acquire followed by a release. It uses callbacks to save CPU, because the load generator shares the
 * machine with the cluster.
 */
import { requestOf } from "../../../src/cli/bench/Load.ts"
import type { Client } from "../../../src/client/engine/Client.ts"

export interface CycleCallbacks {
  readonly granted: () => void
  readonly released: () => void
  readonly refused: () => void
}

export const begin = (client: Client["Service"], name: string, { granted, refused, released }: CycleCallbacks): void =>
  void client.begin(requestOf(name, client.ttlMillis), {
    granted: (lock) => {
      granted()
      lock.release(released)
    },
    rejected: refused
  })
