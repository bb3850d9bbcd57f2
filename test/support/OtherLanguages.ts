/** Runs the sample HTTP clients the way users run them. */
import { Effect } from "effect"
import { join } from "node:path"
import { start } from "./Process.ts"
import { makeRelay } from "./Relay.ts"
import { until } from "./Until.ts"

const examples = join(import.meta.dirname, "../../examples/other-languages")

/** This client acquires a lock, renews its session and releases the lock. */
export const withCurl = join(examples, "holdfast.sh")

/** The Python sample holds a lock for this many 100 ms steps. The TTL, in seconds, allows for a busy machine. */
export const startClient = Effect.fnUntraced(function*(
  http: number,
  lock: string,
  steps: number,
  secure?: { readonly HOLDFAST_KEY: string; readonly HOLDFAST_CERTIFICATE: string },
  ttl = 6
) {
  const env = {
    PATH: process.env["PATH"],
    ...secure,
    HOLDFAST_HTTP: `${secure === undefined ? "http" : "https"}://127.0.0.1:${http}`
  }
  const { ended, stderr, stdout } = yield* start(
    ["python3", join(examples, "holdfast.py"), lock, `${ttl}`, `${steps}`],
    { env }
  )
  const output = Effect.sync(() => stdout() + stderr())
  return {
    untilPrints: (words: string) => until(words, Effect.map(output, (text) => text.includes(words) ? text : null)),
    code: until("the client exits", Effect.map(ended, ({ code }) => code))
  }
})

/** A proxy port for a node. When it is cut, it forwards no bytes but keeps the connections open. */
export const makePartitionProxy = Effect.fnUntraced(function*(port: number) {
  const relay = yield* makeRelay
  let traffic = ""
  relay.target = port
  relay.observe = (bytes) => traffic += bytes.toString("latin1")
  return {
    port: relay.port,
    renewed: until("a renewal succeeds", Effect.sync(() => /\/renew[^]*HTTP\/1\.1 200/.exec(traffic))),
    cut: Effect.sync(() => {
      relay.hold("onward")
      relay.hold("back")
    })
  }
})
