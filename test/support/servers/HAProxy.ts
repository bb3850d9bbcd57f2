/** A real HAProxy that balances over the nodes, and connects to another node if one is down. */
import { Effect } from "effect"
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
}

/** The timeouts are Debian's defaults. */
const configuration = (port: number, monitorPort: number, { mode = "http", more = "", upstreams }: Options) =>
  `global
  maxconn 1000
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
export const start = Effect.fnUntraced(function*(options: Options) {
  const file = join(yield* tempDir, "haproxy.cfg")
  const [port = 0, monitorPort = 0] = yield* freePorts(2)
  writeFileSync(file, configuration(port, monitorPort, options))
  const isUp = Effect.as(request("GET", `http://127.0.0.1:${monitorPort}/`), true)
  yield* serve(find("haproxy") ?? "haproxy", ["-db", "-f", file], isUp, { stopSignal: "SIGKILL" })
  return `127.0.0.1:${port}`
})
