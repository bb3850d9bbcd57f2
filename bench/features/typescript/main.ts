/**
 * The driver for HTTP, the streaming API, the TypeScript package, the Redis port and the command line (see
 * `Interfaces.ts`). Its first arguments are the path of `holdfast/promise` and the kind of client.
 */
/* oxlint-disable no-await-in-loop -- a worker runs one operation at a time */
import assert from "node:assert"
import { randomUUID } from "node:crypto"
import * as Events from "node:events"
import { createInterface } from "node:readline"
import { completedKey, listLength, type Observation, type Operation, partitionCount, type Target } from "../Features.ts"
import * as Cli from "./Cli.ts"
import type { Client, Event, Holders } from "./Client.ts"
import * as Http from "./Http.ts"
import * as Library from "./Library.ts"
import * as Redis from "./Redis.ts"
import * as Stream from "./Stream.ts"

/** Runs an operation until the case ends. */
type Repeat = (operation: () => Promise<unknown>) => Promise<void>

/** A worker's part of a case. It is undefined if the client does not offer the operation. */
type Task = (() => Promise<void>) | undefined

const awaitRelease = async (events: AsyncIterator<Event>, token: number): Promise<void> => {
  const { value: event } = await events.next()
  if (event.event !== "released" || event.token !== token) return awaitRelease(events, token)
}

const serveAll = (partitions: NonNullable<Client["partitions"]>, name: string, observe: (token: number) => void) => {
  const [served, stop] = [new Set<number>(), new AbortController()]
  return partitions(name, partitionCount, { signal: stop.signal }, async ({ partition, signal, token }) => {
    if (partition === 0) observe(token)
    if (served.add(partition).size === partitionCount) stop.abort()
    if (!signal.aborted) await Events.once(signal, "abort")
  })
}

const tasksOf = (
  { check, explain, free, get, history, hold, holdAll, lead, list, once, partitions, search, share, watch }: Client,
  { name, token: held, value }: Target,
  observe: (token: number) => void,
  repeat: Repeat
): Record<Operation, Task> => {
  const loop = (operation: () => Promise<unknown>) => () => repeat(operation)
  const reading = (read: ((query: string) => Promise<Holders>) | undefined, query = name, length?: number) =>
    read && loop(async () => {
      const holders = await read(query)
      if (length !== undefined) assert.equal(holders.length, length)
      observe(holders[0]!.token)
    })
  const confirmLeader = async () => {
    const [leader] = await get!(name)
    observe(leader?.value === value ? leader.token : 0)
  }
  const forceRelease = async () => {
    let freed = 0
    const work = (token: number) =>
      free!(name, token).then(() => check(name, token)).then((isValid) => void (freed = isValid ? 0 : token))
    // The holder fails if it notices the loss.
    await hold(name, { value }, work).catch((error: unknown) => assert.ok(freed > 0, String(error)))
    observe(freed)
  }
  const watching = async () => {
    const events = watch!(name)
    // Not every watch reports its start, so cause events until one arrives.
    const watcher = { hasStarted: false }
    void events.next().then(() => watcher.hasStarted = true)
    while (!watcher.hasStarted) await hold(name, { value }, () => {})
    await repeat(async () => {
      let granted = 0
      await hold(name, { value }, (token) => void (granted = token))
      await awaitRelease(events, granted)
      observe(granted)
    })
    await events.return(undefined)
  }
  return {
    lock: loop(() => hold(name, { value }, observe)),
    shared: share && loop(() => share(name, { value, mode: "shared" }, observe)),
    permits: share && loop(() => share(name, { value, permits: 3 }, observe)),
    several: holdAll && loop(() => holdAll([0, 1, 2, 3].map((at) => `${name}/${at}`), { value }, observe)),
    election: lead && loop(() => lead(name, { value }, confirmLeader)),
    once: once && loop(async () => assert.equal(await once(name, randomUUID(), { value }, observe), undefined)),
    skip: once && loop(async () => observe(await once(name, completedKey, { value }, () => {}) ?? 0)),
    partitions: partitions && loop(() => serveAll(partitions, name, observe)),
    watch: watch && watching,
    free: free && loop(forceRelease),
    get: reading(get),
    check: loop(async () => observe(await check(name, held) ? held : 0)),
    explain: reading(explain),
    history: reading(history),
    search: reading(search, name.slice(1), 1),
    list: reading(list, `${name}/`, listLength)
  }
}

const [library = "", kind = "", ...rest] = process.argv.slice(2)
const [address = "", workers] = rest.slice(-2)
const connect: Record<string, () => Client | Promise<Client>> = {
  http: () => Http.connect(address),
  stream: () => Stream.connect(address),
  library: () => Library.connect(library, address),
  redis: () => Redis.connect(address),
  cli: () => Cli.connect(rest[0]!, address)
}
const clients = await Promise.all(Array.from({ length: Number(workers) }, async () => connect[kind]!()))

console.log("ready")
for await (const line of createInterface(process.stdin)) {
  const [operation, millis, ...fields] = line.split("\t")
  const [observations, end] = [[] as Array<Observation>, performance.now() + Number(millis)]
  const repeat: Repeat = async (operation) => {
    do await operation()
    while (performance.now() < end)
  }
  const tasks = clients.map((client, worker) => {
    const [name = "", value = "", token] = fields.slice(3 * worker)
    const observe = (token: number) => void observations.push([worker, token])
    return tasksOf(client, { name, value, token: Number(token) }, observe, repeat)[operation as Operation]
  })
  await Promise.all(tasks.map(async (task) => task?.()))
  console.log(JSON.stringify(tasks[0] === undefined ? null : observations))
}
