/**
 * Uses any free member of a pool: `node pool.ts SECONDS`. Permits are not numbered, so the semaphore provides the
 * queue, and a lock for each member decides which one a holder gets.
 */
import { createClient, type Held, LockHeld } from "holdfast/promise"
import { setTimeout } from "node:timers/promises"

const gpus = ["gpu0", "gpu1"]
const nodes = (process.env["HOLDFAST_NODES"] ?? "127.0.0.1:7081,127.0.0.1:7082,127.0.0.1:7083").split(",")

const client = await createClient({ nodes })
const stopping = new AbortController()
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stopping.abort())

const train = async (gpu: string, { signal, token }: Held) => {
  console.log(`training on ${gpu} with token ${token}`)
  await setTimeout(Number(process.argv[2] ?? 1) * 1000, null, { signal }) // Your work goes here.
  signal.throwIfAborted()
}

/** Returns false if another client holds the member. */
const tryMember = async (gpu: string, signal: AbortSignal): Promise<boolean> => {
  let isGranted = false
  try {
    await client.withLock(`gpus/${gpu}`, { wait: 0, signal }, (held) => {
      isGranted = true
      return train(gpu, held)
    })
  } catch (error) {
    if (isGranted || !(error instanceof LockHeld)) throw error
  }
  return isGranted
}

try {
  const options = { permits: gpus.length, wait: "10 minutes", signal: stopping.signal } as const
  await client.withLock("gpus", options, async ({ signal }) => {
    // A pass can find no free member, as when a holder has lost its permit but has not stopped yet.
    const searching = AbortSignal.timeout(60_000)
    while (true) {
      for (const gpu of gpus) if (await tryMember(gpu, signal)) return
      await setTimeout(100, null, { signal: AbortSignal.any([signal, searching]) })
    }
  })
} finally {
  await client.close()
}
