/**
 * A typical user program on the library of one release. It holds some locks for its lifetime, continually acquires
 * and releases others, waits in a queue, and watches events. It prints facts, and reads commands from stdin:
 *
 *   wait         queue for the lock `queue`, which another program holds
 *   release      release `queue`, if this program holds it
 *   mark LOCK    acquire, inspect and release a lock, whose event every program must receive
 *   end          release everything and exit
 *
 * node main.ts LIBRARY NAME NODE[,NODE…] [KEY FILE]
 */
/* oxlint-disable no-await-in-loop -- one lock after the other */
import { readFileSync } from "node:fs"
import { enableCompileCache } from "node:module"
import { createInterface } from "node:readline"
import { setTimeout } from "node:timers/promises"
import { pathToFileURL } from "node:url"
import type * as Library from "../../../../src/promise.ts"
import type { Fact } from "../Fact.ts"

enableCompileCache()
const [library = "", program = "", nodes = "", keyFile] = process.argv.slice(2)
const { createClient, LockHeld, NoLeader, OutcomeUnknown, Unavailable, WaitTimeout }: typeof Library = await import(
  pathToFileURL(library).href
)

const report = (did: Fact["did"], more: Partial<Fact> = {}): void => {
  const fact: Fact = { at: Number(process.hrtime.bigint()) / 1e6, program, did, ...more }
  process.stdout.write(`${JSON.stringify(fact)}\n`)
}

const key = keyFile === undefined ? {} : { key: () => readFileSync(keyFile, "utf8") }
const client = await createClient({ nodes: nodes.split(","), label: program, ttl: "1 minute", ...key })
const ending = new AbortController()

/** Reports a failed operation and lets the program continue. No operation is expected to fail. */
const reportFailure = (lock: string, work: () => Promise<void>): Promise<void> =>
  work().catch((error) => ending.signal.aborted ? undefined : report("rejected", { lock, detail: String(error) }))

const acquire = async (name: string, options: Library.LockOptions = {}): Promise<Library.Lock> => {
  const lock = await client.acquire(name, options)
  const { token } = lock
  report("granted", { lock: name, token })
  lock.signal.addEventListener("abort", () => report("lost", { lock: name, token, detail: String(lock.signal.reason) }))
  return lock
}

const release = async (lock: Library.Lock): Promise<void> => {
  report("releasing", { lock: lock.name, token: lock.token })
  await lock.release()
}

/** One lock of each kind, covering every acquire option of the first release. */
const kinds: ReadonlyArray<Library.LockOptions> = [
  {},
  { ttl: "1 hour", owner: "thread 1" },
  { mode: "shared" },
  { permits: 3, value: "10.0.0.1:80" },
  { lockDelay: "10 seconds", maxHold: "1 hour" }
]
const kept = await Promise.all(kinds.map((options, kind) => acquire(`kept/${program}/${kind}`, options)))

/** Checks every read and every rejected acquire of a lock that this program holds. */
const inspect = async ({ name, token }: Library.Lock): Promise<void> => {
  const results = await Promise.all([
    client.get(name).then(({ holders }) => holders.length === 1 && holders[0]?.token === token),
    client.check(name, token),
    isRejected(() => client.tryAcquire(name, { owner: "another" }), LockHeld),
    isRejected(() => client.acquire(name, { owner: "a third", wait: "50 millis" }), WaitTimeout)
  ])
  if (results.includes(false)) throw new Error(`wrong result of get, check, tryAcquire or wait: ${results.join(" ")}`)
}

/** Retries if the short wait ends during a restart or an election. Fails with any other unexpected error. */
const isRejected = (request: () => Promise<unknown>, by: typeof LockHeld | typeof WaitTimeout): Promise<boolean> =>
  request().then(
    () => false,
    (error) => {
      if (error instanceof by) return true
      if ([NoLeader, OutcomeUnknown, Unavailable].some((outage) => error instanceof outage)) {
        return isRejected(request, by)
      }
      throw error
    }
  )

const contend = async (name: string): Promise<void> => {
  while (!ending.signal.aborted) {
    await reportFailure(name, async () => {
      const lock = await acquire(name, { owner: name })
      await setTimeout(10)
      await release(lock)
    })
    await setTimeout(100)
  }
}

/** The marker lock is acquired repeatedly until its event arrives, which proves that the watch is established. */
const own = `mark/begun/${program}`
const observed = new Set<string>()

const watch = () =>
  reportFailure("watch", async () => {
    for await (const { data, event } of client.watch("mark/", { signal: ending.signal })) {
      if (event !== "granted") continue
      observed.add(data.name)
      report("observed", { detail: data.name })
    }
  })

const contenders = ["busy/1", "busy/2"].map(contend)
const watcher = watch()
let queued: Library.Lock | null = null

/** Verifies that both the client and the cluster still consider the locks held, then exits. */
const end = async (): Promise<void> => {
  for (const lock of kept) {
    await reportFailure(lock.name, async () => {
      lock.assertHeld()
      if (!await client.check(lock.name, lock.token)) {
        report("lost", { lock: lock.name, detail: "according to the cluster" })
      }
      await release(lock)
    })
  }
  ending.abort()
  await Promise.all([...contenders, watcher])
  await client.close()
  report("ended")
  process.exit()
}

const commands: Record<string, (lock: string) => Promise<void>> = {
  wait: async () => {
    report("waits", { lock: "queue" })
    queued = await acquire("queue")
  },
  release: async () => {
    if (queued !== null) await release(queued)
  },
  mark: async (name) => {
    const lock = await acquire(name)
    await inspect(lock)
    await release(lock)
  },
  end
}

while (!observed.has(own)) {
  await release(await acquire(own))
  await setTimeout(50)
}
report("started")
for await (const line of createInterface({ input: process.stdin })) {
  const [word = "", ...names] = line.split(" ")
  const lock = names.join(" ")
  void reportFailure(lock, () => commands[word]?.(lock) ?? Promise.reject(new Error(`unknown: ${word}`)))
}
