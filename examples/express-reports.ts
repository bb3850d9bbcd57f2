/**
 * An Express service that stores reports and lets only the holder of a report's lock change it. Ann loses the lock
 * while her request is in progress, and disconnects. Ben now holds the lock, and his request waits until her handler is
 * done, so his text is the one that remains. Ann's next request is rejected.
 *
 * The tokens here are made up. A real client gets its token by acquiring the lock `report/17` (see `withLock`).
 */
import express, { type Request, type Response } from "express"
import { lockTokenHeader, requireLockToken } from "holdfast/fencing"
import { once } from "node:events"
import { text } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"

const reports = new Map<string, string>()
const { promise: started, resolve: onStarted } = Promise.withResolvers<void>()

// Use the route parameter, not the URL: /reports/17 and /reports/17?draft=1 are the same report.
const needsToken = requireLockToken<Request, Response>({
  lock: ({ params }) => `report/${params["id"]}`,
  inMemory: true // Reports that outlast this process would need `check` instead.
})

const app = express()
app.put(
  "/reports/:id",
  needsToken(async (request, response) => {
    const report = await text(request)
    console.log(`saving ${report}`)
    onStarted()
    await sleep(500) // a slow disk
    reports.set(`${request.params["id"]}`, report)
    console.log(`saved ${report}`)
    response.send("saved\n")
  })
)

const server = app.listen(0, "127.0.0.1")
await once(server, "listening")
const address = server.address()
const port = typeof address === "object" ? address?.port : 0

const save = async (token: number, report: string, signal?: AbortSignal) => {
  const headers = { [lockTokenHeader]: `${token}` }
  const url = `http://127.0.0.1:${port}/reports/17`
  const response = await fetch(url, { method: "PUT", headers, body: report, signal: signal ?? null })
  return response.status
}

// A real lock has its own `signal`, which aborts when the lock is lost.
const lock = new AbortController()
void started.then(() => lock.abort())
await save(33, "Ann's text", lock.signal).catch(() => console.log("Ann loses the lock and disconnects"))
console.log(`Ben gets ${await save(34, "Ben's text")}`)
console.log(`Ann gets ${await save(33, "Ann's text")}`)
console.log(`the report is ${reports.get("17")}`)
server.close()
server.closeAllConnections()
