/** A real HAProxy that balances over the nodes, and connects to another node if one is down. */
import { Effect, ScopedRef } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { freePorts } from "../FreePorts.ts"
import { request } from "../Http.ts"
import { find, serve } from "../Process.ts"
import { tempDir } from "../TempDir.ts"

export interface Options {
  /** Each as `host:port`. */
  readonly upstreams: ReadonlyArray<string>
  /** `tcp` balances connections and passes TLS through. The default, `http`, balances requests. */
  readonly mode?: "http" | "tcp"
  /** More directives, such as health checks or other timeouts. */
  readonly more?: string
  readonly connectionsMax?: number
  /** A wrapper command that execs HAProxy. */
  readonly within?: ReadonlyArray<string>
}

/** The timeouts are Debian's defaults. */
const configuration = (
  port: number,
  monitorPort: number,
  { connectionsMax = 1000, mode = "http", more = "", upstreams }: Options
) => `global
  maxconn ${connectionsMax}
defaults
  timeout connect 5s
  timeout client 50s
  timeout server 50s
frontend monitor
  bind 127.0.0.1:${monitorPort}
  mode http
  monitor-uri /
listen nodes
  bind 127.0.0.1:${port}
  mode ${mode}
  balance roundrobin
  option redispatch 1
  ${more}
${upstreams.map((upstream, at) => `  server node${at + 1} ${upstream}`).join("\n")}
`

/** Runs HAProxy until the scope closes. Returns its address as `host:port`. */
export const start = (options: Options) => Effect.map(startRestartable(options), ({ address }) => address)

/** `restart` kills HAProxy with all its connections, and starts it at the same address. */
export const startRestartable = Effect.fnUntraced(function*(options: Options) {
  const file = join(yield* tempDir, "haproxy.cfg")
  const [port = 0, monitorPort = 0] = yield* freePorts(2)
  writeFileSync(file, configuration(port, monitorPort, options))
  const isUp = Effect.as(request("GET", `http://127.0.0.1:${monitorPort}/`), true)
  const [program, ...args] = [...options.within ?? [], find("haproxy") ?? "haproxy", "-db", "-f", file]
  const run = Effect.asVoid(serve(program, args, isUp, { stopSignal: "SIGKILL" }))
  const running = yield* ScopedRef.fromAcquire(run)
  const restart = Effect.andThen(ScopedRef.set(running, Effect.void), ScopedRef.set(running, run))
  return { address: `127.0.0.1:${port}`, restart }
})
