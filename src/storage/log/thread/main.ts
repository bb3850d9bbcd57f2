/**
 * The entry point of the log thread. The thread has no other work, so it blocks on the disk, and between requests.
 */
import { parentPort, receiveMessageOnPort, workerData } from "node:worker_threads"
import { type Request, RequestBuffer, type Shared, signals } from "./Protocol.ts"
import { makeHandler } from "./RequestHandler.ts"

const port = parentPort!
const { memory, signal }: Shared = workerData
const buffer = new RequestBuffer(memory)

const nextRequest = (): Request => {
  // A notification can be late, and then belongs to the previous request.
  while (Atomics.load(signal, 0) === signals.idle) Atomics.wait(signal, 0, signals.idle)
  const isInBuffer = Atomics.exchange(signal, 0, signals.idle) === signals.requestInBuffer
  return (isInBuffer ? buffer : new RequestBuffer(receiveMessageOnPort(port)!.message)).decode()
}

// oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread's port has no origin
const handle = makeHandler((response) => port.postMessage(response))

for (let isOpen = true; isOpen;) {
  const request = nextRequest()
  handle(request)
  isOpen = request._tag !== "Close"
}
