/**
 * A TCP relay that delays all data by a fixed time in each direction. Its arguments are the listening address, the
 * target address and the delay in milliseconds. Each IPC message lists ports to relay.
 */
import { once } from "node:events"
import { connect, createServer, type Socket } from "node:net"

const [listenHost, targetHost, delay] = process.argv.slice(2)
const delayMillis = Number(delay)

/** The longest sleep between two polls of the sockets. It bounds the error in the arrival time of data. */
const pollMillis = 0.1

const neverNotified = new Int32Array(new SharedArrayBuffer(4))

/** The pending writes, in order of their due time. */
const pending: Array<{ readonly dueAt: number; readonly deliver: () => void }> = []

/** Timers have a resolution of one millisecond, so the relay sleeps with `Atomics.wait` instead. */
const deliverDue = (): void => {
  const remainingMillis = pending[0]!.dueAt - performance.now()
  if (remainingMillis > 0) Atomics.wait(neverNotified, 0, 0, Math.min(pollMillis, remainingMillis))
  const now = performance.now()
  while (pending.length > 0 && pending[0]!.dueAt <= now) pending.shift()!.deliver()
  if (pending.length > 0) setImmediate(deliverDue)
}

const schedule = (deliver: () => void): void => {
  if (pending.push({ dueAt: performance.now() + delayMillis, deliver }) === 1) setImmediate(deliverDue)
}

const forward = (from: Socket, to: Socket): void => {
  from.on("data", (bytes) => schedule(() => to.write(bytes)))
  from.on("close", () => schedule(() => to.end()))
  // A close event follows every error.
  from.on("error", () => {})
}

const listen = (port: number) => {
  const server = createServer({ noDelay: true }, (incoming) => {
    const outgoing = connect({ host: targetHost, port, noDelay: true })
    forward(incoming, outgoing)
    forward(outgoing, incoming)
  })
  return once(server.listen(port, listenHost), "listening")
}

process.on("message", (ports: ReadonlyArray<number>) => {
  void Promise.all(ports.map(listen)).then(() => process.send?.("listening"))
})
process.send?.("ready")
