/**
 * Runs the documented clients in other languages the way users run them.
 */
import { Effect } from "effect"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { connect, createServer, type Socket } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { find, runProgram } from "./Process.ts"
import { tempDir } from "./TestCluster.ts"
import { until } from "./Until.ts"

const examples = join(import.meta.dirname, "../../examples/other-languages")

const [python, go, java] = [find("python3"), find("go"), find("javac") && find("java")]

/** How to prepare each client, or null if its language is not installed. */
const python3 = python === null ? null : Effect.succeed([python, join(examples, "holdfast.py")])
const golang = go === null ? null : Effect.gen(function*() {
  const program = join(yield* tempDir, "holdfast")
  const env = { PATH: process.env["PATH"] ?? "", GOCACHE: join(tmpdir(), "holdfast-e2e-go-cache") }
  const { code, stderr } = yield* runProgram(go, ["build", "-o", program, join(examples, "holdfast.go")], "", { env })
  if (code !== 0) return yield* Effect.die(new Error(stderr))
  return [program]
})

const jdk = java === null ? null : Effect.succeed([java, join(examples, "Holdfast.java")])

const languages = { Python: python3, Go: golang, Java: jdk }

type Ready = ReadonlyArray<string>

/** Runs `use` for each installed language, concurrently because the clients mostly wait. */
export const inEachLanguage = <E, R>(use: (program: Ready, language: string) => Effect.Effect<void, E, R>) =>
  Effect.forEach(
    Object.entries(languages),
    ([language, prepare]) =>
      prepare === null ? Effect.void : Effect.flatMap(prepare, (program) => use(program, language)),
    { concurrency: "unbounded", discard: true }
  )

const missing = Object.entries({ ...languages, curl: find("curl") }).flatMap(([name, there]) => there ? [] : [name])

/** The title suffix that lists the skipped languages. */
export const whyNot = missing.length === 0 ? "" : ` (skipped, not installed: ${missing.join(", ")})`

/** This client acquires a lock, renews its session and releases the lock. */
export const withCurl = join(examples, "holdfast.sh")

/** For programs that share a busy machine. */
const slow = 60_000

/** Each test starts a new JVM, which exits before the optimizing compiler would pay off. */
const quickJava = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"

/** Holds a lock through this node for this many 100 ms steps. The TTL, in seconds, allows for a busy machine. */
export const startClient = Effect.fnUntraced(function*(
  [program = "", ...args]: ReadonlyArray<string>,
  http: number,
  lock: string,
  steps: number,
  secure?: { readonly HOLDFAST_KEY: string; readonly HOLDFAST_CERTIFICATE: string },
  ttl = 6
) {
  let output = ""
  const child = yield* Effect.acquireRelease(
    Effect.sync(() => {
      const env = {
        PATH: process.env["PATH"] ?? "",
        JAVA_TOOL_OPTIONS: quickJava,
        ...secure,
        HOLDFAST_HTTP: `${secure === undefined ? "http" : "https"}://127.0.0.1:${http}`
      }
      const child = spawn(program, [...args, lock, `${ttl}`, `${steps}`], { env })
      for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => output += String(text))
      return child
    }),
    (child) => Effect.sync(() => child.kill("SIGKILL"))
  )
  return {
    untilPrints: (words: string) => until(words, Effect.sync(() => output.includes(words) ? output : null), slow),
    code: until("its end", Effect.sync(() => child.exitCode), slow)
  }
})

/** A proxy port for a node. When it is cut, it forwards no bytes but keeps the connections open. */
export const makePartitionProxy = Effect.fnUntraced(function*(port: number) {
  const sockets = new Set<Socket>()
  const renewal = Promise.withResolvers<void>()
  let isCut = false
  const server = yield* Effect.acquireRelease(
    Effect.sync(() =>
      createServer((client) => {
        const node = connect(port, "127.0.0.1")
        let renews = false
        client.on("data", (bytes) => {
          renews ||= bytes.includes("/renew")
          if (!isCut) node.write(bytes)
        })
        node.on("data", (bytes) => {
          if (!isCut) client.write(bytes)
          if (renews) renewal.resolve()
        })
        for (const [socket, other] of [[client, node], [node, client]] as const) {
          sockets.add(socket)
          socket.on("error", () => {}).on("close", () => other.destroy())
        }
      })
    ),
    (server) =>
      Effect.sync(() => {
        server.close()
        for (const socket of sockets) socket.destroy()
      })
  )
  yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
  const address = server.address()
  return {
    port: typeof address === "object" ? address?.port ?? 0 : 0,
    /** A session renewal has received a response. */
    renewed: Effect.promise(() => renewal.promise),
    cut: Effect.sync(() => void (isCut = true))
  }
})
