/**
 * Coalesces the triggers of a job: `node coalesce.ts SECONDS`. One run is active, one trigger waits in a slot, and
 * further triggers return at once, because the waiting run will start after them.
 */
import { createClient, type Held, type Lock, LockHeld } from "holdfast/promise"
import { setTimeout } from "node:timers/promises"

const [job, slotName] = ["reindex", "reindex/next"]
const nodes = (process.env["HOLDFAST_NODES"] ?? "127.0.0.1:7081,127.0.0.1:7082,127.0.0.1:7083").split(",")

const client = await createClient({ nodes })
const stopping = new AbortController()
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stopping.abort())

const reindex = async ({ signal, token }: Held) => {
  console.log(`reindexing with token ${token}`)
  await setTimeout(Number(process.argv[2] ?? 1) * 1000, null, { signal }) // Your work goes here.
  signal.throwIfAborted()
}

/** Returns null if another trigger holds the slot. */
const trySlot = (): Promise<Lock | null> =>
  client.tryAcquire(slotName).catch((error: unknown) => {
    if (error instanceof LockHeld && error.holders.length > 0) return null
    throw error
  })

const runAfterWaiting = (slot: Lock, slotToken: number) =>
  client.withLock(job, { signal: stopping.signal }, async (held) => {
    await slot.release()
    // A release can return unconfirmed. Until the slot is free, triggers rely on this run starting after them.
    while (await client.check(slotName, slotToken)) await setTimeout(1000, null, { signal: held.signal })
    await reindex(held)
  })

try {
  const slot = await trySlot()
  if (slot === null) console.log("a run is already waiting")
  else await runAfterWaiting(slot, slot.token)
} finally {
  await client.close()
}
