/**
 * Free ports for servers that a test starts later or restarts. Each process reserves its own blocks, so neither
 * concurrent tests nor those of another clone can take a port before a server starts or while it is down. The ports are
 * below the kernel's ephemeral range.
 */
import { Effect } from "effect"
import { createServer, type Server } from "node:net"

const first = 20_000
const last = 32_000
const blockSize = 100

/** The remaining ports of this process. */
let next = 0
let end = 0

/** Consecutive free ports, in ascending order. */
export const freePorts = (count: number): Effect.Effect<ReadonlyArray<number>> =>
  Effect.gen(function*() {
    while (true) {
      if (next + count > end) {
        yield* takeBlock
        continue
      }
      const ports = Array.from({ length: count }, () => next++)
      const free = yield* Effect.forEach(ports, isFree)
      if (free.every((each) => each)) return ports
    }
  })

/** Reserves a block by listening on its first port for the lifetime of this process. */
const takeBlock = Effect.gen(function*() {
  const blocks = (last - first) / blockSize
  const begin = process.pid % blocks
  for (let tried = 0; tried < blocks; tried++) {
    const port = first + blockSize * ((begin + tried) % blocks)
    const server = yield* listen(port)
    if (server === null) continue
    server.unref()
    next = port + 1
    end = port + blockSize
    return
  }
  return yield* Effect.die(new Error(`all ports from ${first} to ${last} are taken`))
})

/** Returns null if the port is in use. */
const listen = (port: number): Effect.Effect<Server | null> =>
  Effect.callback((resume) => {
    const server = createServer()
    server.once("error", () => resume(Effect.succeed(null)))
    server.listen({ host: "127.0.0.1", port, exclusive: true }, () => resume(Effect.succeed(server)))
  })

const close = (server: Server): Effect.Effect<void> =>
  Effect.callback((resume) => void server.close(() => resume(Effect.void)))

const isFree = (port: number): Effect.Effect<boolean> =>
  Effect.flatMap(listen(port), (server) => server === null ? Effect.succeed(false) : Effect.as(close(server), true))

/** Listens on a port until the scope closes. */
export const occupy = (port: number) =>
  Effect.acquireRelease(
    Effect.flatMap(
      listen(port),
      (server) => server === null ? Effect.die(new Error(`port ${port} is taken`)) : Effect.succeed(server)
    ),
    close
  )
