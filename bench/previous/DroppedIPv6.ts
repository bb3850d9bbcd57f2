/**
 * A name with two IP versions, whose IPv6 address drops connection requests. That needs no firewall, because Linux
 * ignores a request while the listener's backlog is full.
 */
import { Effect } from "effect"
import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { connect } from "node:net"
import { join } from "node:path"
import { withHosts } from "../../test/support/Namespaces.ts"
import { start, untilPrints } from "../../test/support/Process.ts"
import { tempDir } from "../../test/support/TempDir.ts"

export const dualStackName = "locks.test"

export const withDualStackName = Effect.map(tempDir, (directory) => {
  const hosts = join(directory, "hosts")
  writeFileSync(hosts, `::1 ${dualStackName}\n127.0.0.1 ${dualStackName}\n`)
  return withHosts(hosts)
})

const neverAccept = `
  const listen = (port) => new Promise((resolve) => net.createServer().listen(+port, "::1", 1, resolve))
  Promise.all(process.argv.slice(1).map(listen)).then(() => {
    fs.writeSync(1, "listening")
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
  })`

/** Linux queues one connection more than the backlog. */
const queueLength = 2

const occupy = (port: number) =>
  Effect.acquireRelease(
    Effect.sync(() => connect(port, "::1")),
    (socket) => Effect.sync(() => socket.destroy())
  ).pipe(Effect.flatMap((socket) => Effect.promise(() => once(socket, "connect"))))

export const dropIPv6 = Effect.fnUntraced(function*(ports: ReadonlyArray<number>) {
  const listener = yield* start([process.execPath, "--eval", neverAccept, ...ports.map(String)])
  yield* Effect.orDie(untilPrints(listener, /listening/))
  for (const port of ports) yield* Effect.replicateEffect(occupy(port), queueLength)
})
