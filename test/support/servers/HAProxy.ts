/** A real HAProxy that balances HTTP requests over the nodes, and sends a request to another node if one is down. */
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
  /** More directives, such as health checks or other timeouts. */
  readonly more?: string
}

/** The timeouts are Debian's defaults. */
const configuration = (port: number, { more = "", upstreams }: Options) =>
  `global
  maxconn 1000
listen nodes
  bind 127.0.0.1:${port}
  mode http
  timeout connect 5s
  timeout client 50s
  timeout server 50s
  balance roundrobin
  option redispatch 1
  monitor-uri /haproxy
  ${more}
${upstreams.map((upstream, at) => `  server node${at + 1} ${upstream}`).join("\n")}
`

/** Runs HAProxy until the scope closes. Returns its address as `host:port`. */
export const start = Effect.fnUntraced(function*(options: Options) {
  const file = join(yield* tempDir, "haproxy.cfg")
  const [port = 0] = yield* freePorts(1)
  writeFileSync(file, configuration(port, options))
  const isUp = Effect.as(request("GET", `http://127.0.0.1:${port}/haproxy`), true)
  yield* serve(find("haproxy") ?? "haproxy", ["-db", "-f", file], isUp, { stopSignal: "SIGKILL" })
  return `127.0.0.1:${port}`
})
