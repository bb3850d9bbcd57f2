/**
 * Runs the documented clients in other languages the way users run them.
 */
import { Effect } from "effect"
import { join } from "node:path"
import { canRunPart } from "./Prerequisite.ts"
import { type Command, outputOf, start } from "./Process.ts"
import { makeRelay } from "./Relay.ts"
import { tempDir } from "./TempDir.ts"
import { until } from "./Until.ts"

const examples = join(import.meta.dirname, "../../examples/other-languages")

const buildGo = Effect.gen(function*() {
  const program = join(yield* tempDir, "holdfast")
  // The user's build cache already has the standard library, which takes minutes to compile on a busy machine.
  yield* Effect.orDie(outputOf(["go", "build", "-o", program, join(examples, "holdfast.go")]))
  return [program]
})

const clients = [
  { language: "Python", needs: ["python3"], prepare: Effect.succeed(["python3", join(examples, "holdfast.py")]) },
  { language: "Go", needs: ["go"], prepare: buildGo },
  { language: "Java", needs: ["java", "javac"], prepare: Effect.succeed(["java", join(examples, "Holdfast.java")]) }
]

/** Runs `use` for each installed language, concurrently because the clients mostly wait. */
export const inEachLanguage = <E, R>(use: (program: Command, language: string) => Effect.Effect<void, E, R>) =>
  Effect.forEach(
    clients.filter(({ language, needs }) => canRunPart(`the sample client in ${language}`, ...needs)),
    ({ language, prepare }) => Effect.flatMap(prepare, (program) => use(program, language)),
    { concurrency: "unbounded", discard: true }
  )

/** This client acquires a lock, renews its session and releases the lock. */
export const withCurl = join(examples, "holdfast.sh")

/** Each test starts a new JVM, which exits before the optimizing compiler would pay off. */
const quickJava = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"

/** Holds a lock through this node for this many 100 ms steps. The TTL, in seconds, allows for a busy machine. */
export const startClient = Effect.fnUntraced(function*(
  program: Command,
  http: number,
  lock: string,
  steps: number,
  secure?: { readonly HOLDFAST_KEY: string; readonly HOLDFAST_CERTIFICATE: string },
  ttl = 6
) {
  const env = {
    PATH: process.env["PATH"],
    JAVA_TOOL_OPTIONS: quickJava,
    ...secure,
    HOLDFAST_HTTP: `${secure === undefined ? "http" : "https"}://127.0.0.1:${http}`
  }
  const { ended, stderr, stdout } = yield* start([...program, lock, `${ttl}`, `${steps}`], { env })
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
