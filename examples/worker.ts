/**
 * A worker that runs on many hosts, of which only the leader does the work. If the leader crashes or is partitioned,
 * another is elected, and any late writes from the old leader can be recognized by their lower token.
 */
import { createClient, type Held } from "holdfast/promise"
import { setInterval } from "node:timers/promises"

const name = process.argv[2] ?? "worker"
const nodes = (process.env["HOLDFAST_NODES"] ?? "127.0.0.1:7081,127.0.0.1:7082,127.0.0.1:7083").split(",")

const client = await createClient({ nodes, label: name, ttl: "5 seconds" })

const stop = new AbortController()
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stop.abort())

/**
 * The signal aborts when this worker is no longer the leader or is shutting down. All work started here must then end.
 */
const work = async ({ signal, token }: Held): Promise<void> => {
  console.log(`${name} is the leader, with token ${token}`)
  for await (const _ of setInterval(100)) {
    if (signal.aborted) break
    // Do one unit of work here, and send the token with its writes.
  }
  // Returning resigns: another worker is elected immediately, without waiting for the TTL.
  console.log(stop.signal.aborted ? `${name} resigns` : `${name} is no longer the leader`)
}

/** Standbys wait under `elections/`, which the stuck-lock alert ignores. Stopping also cancels their campaign. */
const election = client.elect("elections/reports", { signal: stop.signal })

await election.lead(work).catch((error: unknown) => {
  if (!stop.signal.aborted) throw error
}).finally(() => client.close())
