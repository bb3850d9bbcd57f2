/**
 * Runs each npm lock library through its documented use and its failure cases. `node stories.js PORT` prints the
 * results as JSON. It runs in a directory in which the libraries are installed.
 */
// @ts-nocheck: its libraries are installed only for the check.
import { createRequire } from "node:module"
import { setTimeout as sleep } from "node:timers/promises"

const require = createRequire(import.meta.url)
const port = Number(process.argv[2])
/** Rounds a TTL coarsely, because the machine may be busy. */
const seconds = (millis) => 5 * Math.round(millis / 5000)

/** The result of an attempt, or its error. */
const outcomeOf = async (attempt) => {
  try {
    return (await attempt()) ?? "done"
  } catch (error) {
    return `${error.name}: ${error.message}`
  }
}

const withIoredis = async (name, story) => {
  const found = require(name)
  const Redis = found.Redis ?? found
  const clients = [new Redis(port), new Redis(port)]
  try {
    return await story(...clients)
  } finally {
    for (const client of clients) client.disconnect()
  }
}

/** The scenario for all Redlock libraries. */
const redlock = (name, { acquire, extend, make, release }) => () =>
  withIoredis("ioredis", async (a, b) => {
    const [one, two] = [a, b].map((client) => make(client, { retryCount: 2, retryDelay: 30 }))
    const first = await acquire(one, [name], 15_000)
    const lines = [["another client", await outcomeOf(() => acquire(two, [name], 15_000))]]
    const longer = await extend(first, 20_000)
    lines.push(["extended", seconds(await b.pttl(name))])
    lines.push(["released", await outcomeOf(() => release(longer))])
    lines.push(["released again", await outcomeOf(() => release(longer))])
    const both = await acquire(two, [name, `${name}/2`], 15_000)
    lines.push(["one of two", await outcomeOf(() => acquire(one, [`${name}/2`], 15_000))])
    await Promise.all([name, `${name}/2`].map((key) => b.pexpire(key, 1000)))
    await sleep(1400)
    lines.push(["extended too late", await outcomeOf(() => extend(both, 1000))])
    lines.push(["released too late", await outcomeOf(() => release(both))])
    return lines
  })

const methods = {
  acquire: (redlock, names, ttl) => redlock.acquire(names, ttl),
  extend: (lock, ttl) => lock.extend(ttl),
  release: async (lock) => {
    await lock.release()
  }
}

const stories = {
  "redlock 4": redlock("redlock4", {
    make: (client, options) => new (require("redlock4"))([client], options),
    acquire: (redlock, names, ttl) => redlock.lock(names, ttl),
    extend: (lock, ttl) => lock.extend(ttl),
    release: async (lock) => {
      await lock.unlock()
    }
  }),
  "redlock 5": redlock("redlock5", {
    ...methods,
    make: (client, options) => new (require("redlock5").default)([client], options)
  }),
  "@sesamecare-oss/redlock": redlock("sesamecare", {
    ...methods,
    make: (client, options) => new (require("@sesamecare-oss/redlock").Redlock)([client], options)
  }),
  "redlock 5, using": () =>
    withIoredis("ioredis", async (a) => {
      const redlock = new (require("redlock5").default)([a])
      const work = async (signal) => {
        await sleep(1600)
        return [signal.aborted, await a.exists("using")]
      }
      return [
        await redlock.using(["using"], 20_000, { automaticExtensionThreshold: 19_000 }, work),
        await a.exists("using")
      ]
    }),
  "redlock-universal": () =>
    withIoredis("ioredis", async (a, b) => {
      const { createLock, IoredisAdapter } = require("redlock-universal")
      const [one, two] = [a, b].map((client) =>
        createLock({
          adapter: new IoredisAdapter(client),
          key: "universal",
          ttl: 15_000,
          retryAttempts: 1,
          retryDelay: 50
        })
      )
      const handle = await one.acquire()
      return [
        ["another client", (await outcomeOf(() => two.acquire())).split(":")[0]],
        ["extended", await outcomeOf(() => one.extend(handle, 20_000)), seconds(await b.pttl("universal"))],
        ["released", await outcomeOf(() => one.release(handle))],
        ["released again", await outcomeOf(() => one.release(handle))]
      ]
    }),
  "redis-semaphore": () =>
    withIoredis("ioredis", async (a, b) => {
      const { Mutex } = require("redis-semaphore")
      const [one, two] = [a, b].map((client) => new Mutex(client, "work", { lockTimeout: 3000, acquireTimeout: 200 }))
      await one.acquire()
      const lines = [["another client", await outcomeOf(() => two.acquire()), await two.tryAcquire()]]
      await sleep(3500)
      lines.push(["renewed automatically", one.isAcquired, await b.exists("mutex:work")])
      lines.push(["released", await outcomeOf(() => one.release()), await b.exists("mutex:work")])
      const lost = new Promise((resolve) => {
        const mutex = new Mutex(a, "lost", { lockTimeout: 3000, onLockLost: (error) => resolve(error.name) })
        mutex.acquire().then(() => b.del("mutex:lost"))
      })
      return [...lines, ["lost", await lost]]
    }),
  "node-redis-warlock": () =>
    withIoredis("ioredis", async (a) => {
      const warlock = require("node-redis-warlock")(a)
      const promised = (begin) =>
        new Promise((resolve) => begin((error, ...values) => resolve([String(error), ...values])))
      const [, unlock, id] = await promised((done) => warlock.lock("war", 15_000, done))
      return [
        ["another client", await promised((done) => warlock.lock("war", 15_000, done)).then(([, unlock]) => unlock)],
        ["extended", await outcomeOf(() => warlock.touch("war", id, 20_000)), seconds(await a.pttl("war:lock"))],
        ["another extends", await outcomeOf(() => warlock.touch("war", "another", 5000))],
        ["released", await promised(unlock), await promised(unlock)]
      ]
    }),
  "@microfleet/ioredis-lock": () =>
    withIoredis("ioredis", async (a, b) => {
      const { createLock } = require("@microfleet/ioredis-lock")
      const [one, two] = [a, b].map((client) => createLock(client, { timeout: 15_000, retries: 1, delay: 30 }))
      await one.acquire("microfleet")
      return [
        ["another client", await outcomeOf(() => two.acquire("microfleet").then(() => "TWO HOLDERS"))],
        ["extended", await outcomeOf(() => one.extend(20_000).then(() => "done")), seconds(await b.pttl("microfleet"))],
        ["released", await outcomeOf(() => one.release().then(() => "done"))],
        ["released again", await outcomeOf(() => one.release().then(() => "done"))]
      ]
    }),
  "@redis-kit/lock": async () => {
    const client = await require("redis").createClient({ url: `redis://127.0.0.1:${port}` }).connect()
    const { Redlock } = require("@redis-kit/lock")
    const [one, two] = [1, 2].map(() => new Redlock([client], { maxRetryAttempts: 1, retryDelayMs: 30 }))
    const lock = await one.acquire("kit", 15_000)
    const lines = [
      ["another client", await two.acquire("kit", 15_000)],
      ["extended", await lock.extend(20_000), seconds(await client.pTTL("kit"))],
      ["released", await lock.release(), await client.exists("kit")]
    ]
    await client.close()
    return lines
  },
  "redis-lock": async () => {
    const client = await require("redis").createClient({ url: `redis://127.0.0.1:${port}` }).connect()
    client.v4 ??= {}
    const lock = require("redis-lock")(client)
    const release = await lock("classic", 5000)
    let isNext = false
    const next = lock("classic", 5000).then((release) => {
      isNext = true
      return release
    })
    await sleep(300)
    const lines = [
      ["the next one waits", !isNext],
      ["released", await release()],
      ["the next one", await (await next)()]
    ]
    client.destroy()
    return lines
  },
  "ioredis 6": () =>
    withIoredis("ioredis6", async (a, b) => [
      await a.set("six", "v", "PX", 15_000, "NX"),
      await b.set("six", "w", "PX", 15_000, "NX"),
      await a.pipeline().get("six").del("six").exists("six").exec(),
      await a.multi().setnx("six", "1").expire("six", 60).ttl("six").del("six").exec()
    ]),
  ...Object.fromEntries([2, 3].map((RESP) => [`node-redis 6, RESP${RESP}`, async () => {
    const url = `redis://127.0.0.1:${port}`
    const [a, b] = await Promise.all([1, 2].map(() => require("redis").createClient({ url, RESP }).connect()))
    const key = `node-redis/${RESP}`
    const take = (client) => client.set(key, "v", { PX: 15_000, NX: true })
    const lines = [await take(a), await take(b)]
    await a.watch(key)
    lines.push(await outcomeOf(() => a.multi().del(key).exec()), await take(a))
    await a.watch(key)
    lines.push(await b.del(key), await outcomeOf(() => a.multi().del(key).exec()))
    for (const client of [a, b]) client.destroy()
    return lines
  }]))
}

const results = await Promise.all(
  Object.entries(stories).map(async ([name, story]) => [name, await outcomeOf(() => Promise.race([story(), late()]))])
)
console.log(JSON.stringify(Object.fromEntries(results)))
process.exit()

async function late() {
  await sleep(20_000)
  return "timed out"
}
