/**
 * The watcher process: many clients that watch all events of one node over HTTP and discard them.
 */
import { connect, type Socket } from "node:net"
import type { BytesRead, WatcherCount } from "../WatcherOverhead.ts"

const port = Number(process.argv[2])
const request = "GET /v1/events?words=2 HTTP/1.1\r\nHost: bench\r\n\r\n"

let bytes = 0
const sockets = new Set<Socket>()

const join = (): Promise<void> =>
  new Promise((resolve, reject) => {
    // Each watcher reuses one buffer, to minimize the cost of reading.
    const onread = {
      buffer: Buffer.allocUnsafe(65_536),
      callback: (length: number) => {
        bytes += length
        resolve()
        return true
      }
    }
    const socket = connect({ port, host: "127.0.0.1", onread }, () => socket.write(request))
    socket.once("error", reject)
    sockets.add(socket)
  })

const resize = async ({ watchers }: WatcherCount): Promise<BytesRead> => {
  const read = { bytes }
  bytes = 0
  for (const socket of sockets) socket.destroy()
  sockets.clear()
  await Promise.all(Array.from({ length: watchers }, join))
  return read
}

process.on("message", async (count: WatcherCount) => process.send?.(await resize(count)))
process.send?.("ready")
