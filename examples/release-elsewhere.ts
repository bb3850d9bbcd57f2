/**
 * One process acquires a lock over HTTP, and another releases it, as in two steps of a pipeline:
 *
 *   node release-elsewhere.ts acquire grant.json
 *   node release-elsewhere.ts release grant.json
 *
 * Nothing renews the lock, so its TTL must cover both steps. The release names the grant's session and token, so it
 * cannot end a later holder's lock, as `holdfast free` could. If the first step fails, the lock ends with its TTL.
 */
import { readFileSync, writeFileSync } from "node:fs"
import { setTimeout } from "node:timers/promises"

const node = process.env["HOLDFAST_HTTP"] ?? "http://127.0.0.1:8081"
const ttlMs = 600_000
const [step, file = "grant.json"] = process.argv.slice(2)

const post = async <A>(operation: string, body: object): Promise<A> => {
  const response = await fetch(`${node}/v1/locks/staging/${operation}`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(10_000)
  })
  if (!response.ok) throw new Error(await response.text())
  return await response.json() as A
}

if (step === "acquire") {
  // The lease counts from before the request. The last tenth allows for clock drift, and for the work to stop.
  const signal = AbortSignal.timeout(0.9 * ttlMs)
  const { session, token } = await post<{ session: string; token: number }>("acquire", { ttlMs, waitMs: 0 })
  console.log(`deploying with token ${token}`)
  await setTimeout(1000, null, { signal }) // Your work goes here.
  signal.throwIfAborted()
  // The grant is saved last, so that no process can release the lock under running work. The session is a credential.
  writeFileSync(file, JSON.stringify({ session, token }), { mode: 0o600 })
} else if (step === "release") {
  await post("release", JSON.parse(readFileSync(file, "utf8"))) // Fails if the lock was lost in between.
  console.log("released")
} else {
  throw new Error("usage: node release-elsewhere.ts acquire|release FILE")
}
