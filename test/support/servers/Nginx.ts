/**
 * A real nginx in front of nodes. It uses Debian's default settings unless a test adds others.
 */
import { Effect } from "effect"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { freePorts } from "../FreePorts.ts"
import { request } from "../Http.ts"
import { find, serve } from "../Process.ts"
import { tempDir } from "../TempDir.ts"

export interface Options {
  /** Each as `host:port`. */
  readonly upstreams: ReadonlyArray<string>
  /** The path prefix of the nodes. nginx strips it before it forwards a request. */
  readonly location?: string
  /** More directives for that location. */
  readonly more?: string
  /** Forwards WebSocket upgrades, which nginx removes by default. */
  readonly upgrades?: boolean
  /** Uses TLS with clients, presenting this certificate, and with nodes. */
  readonly tls?: { readonly certificate: string; readonly privateKey: string }
}

const upgradeDirectives =
  "proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $connection_upgrade;"

const configuration = (
  directory: string,
  port: number,
  { location = "/", more = "", tls, upgrades, upstreams }: Options
) => `daemon off;
pid ${directory}/pid;
error_log stderr;
events { worker_connections 768; }
http {
  sendfile on;
  tcp_nopush on;
  types_hash_max_size 2048;
  include /etc/nginx/mime.types;
  default_type application/octet-stream;
  gzip on;
  access_log ${directory}/access.log;
  client_body_temp_path ${directory}/body;
  proxy_temp_path ${directory}/proxy;
  fastcgi_temp_path ${directory}/fastcgi;
  uwsgi_temp_path ${directory}/uwsgi;
  scgi_temp_path ${directory}/scgi;
  map $http_upgrade $connection_upgrade { default upgrade; "" close; }
  # nginx sends this name as Host, and a node on loopback rejects reads under an unknown name.
  upstream localhost { ${upstreams.map((upstream) => `server ${upstream};`).join(" ")} }
  server {
    listen 127.0.0.1:${port}${tls ? " ssl" : ""};
    ${tls ? `ssl_certificate ${directory}/tls.pem; ssl_certificate_key ${directory}/tls.pem;` : ""}
    location ${location} {
      proxy_pass ${tls ? "https" : "http"}://localhost${location === "/" ? "" : "/"};
      ${upgrades ? upgradeDirectives : ""}
      ${more}
    }
  }
}
`

/** Runs nginx until the scope closes. Returns its address as `host:port`. */
export const start = Effect.fnUntraced(function*(options: Options) {
  const directory = join(yield* tempDir, "nginx")
  const [port = 0] = yield* freePorts(1)
  mkdirSync(directory)
  const file = join(directory, "nginx.conf")
  writeFileSync(file, configuration(directory, port, options))
  const { certificate = "", privateKey = "" } = options.tls ?? {}
  writeFileSync(join(directory, "tls.pem"), certificate + privateKey)
  const isUp = Effect.as(request("GET", `http://127.0.0.1:${port}/there-is-nothing-here`), true)
  yield* serve(find("nginx") ?? "nginx", ["-c", file, "-e", "stderr"], isUp, { stopSignal: "SIGTERM" })
  return `127.0.0.1:${port}`
})
