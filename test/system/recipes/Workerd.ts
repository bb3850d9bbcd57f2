/**
 * Runs Workers in a local workerd, which may connect only to loopback. Its trust store has only the certificate of an
 * nginx, which therefore stands for a proxy with a public certificate.
 */
import { Context, Effect, Layer } from "effect"
import { writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"
import { build } from "rolldown"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import * as Nginx from "../../support/servers/Nginx.ts"
import { tempDir } from "../../support/TempDir.ts"
import { secureNode } from "../Clusters.ts"
import { Applications } from "./Applications.ts"
import { Node } from "./Node.ts"

const configuration = (settings: string) => `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [
    (name = "main", worker = (compatibilityDate = "2026-12-01", ${settings})),
    (name = "internet", network = (allow = ["127.0.0.1/32"], tlsOptions = (trustedCertificates = [embed "proxy.pem"])))
  ],
  sockets = [(name = "http", http = (), service = "main")]
);
`

const fromEnvironment = (name: string) => `(name = "${name}", fromEnvironment = "${name}")`

const settings = {
  worker: `bindings = [${["HOLDFAST_URL", "HOLDFAST_KEY", "WORK_URL"].map(fromEnvironment).join()}]`,
  probe: `bindings = [(name = "OBJECTS", durableObjectNamespace = "SharedClient")],
    durableObjectNamespaces = [(className = "SharedClient", uniqueKey = "probe")],
    durableObjectStorage = (inMemory = void)`
}

const make = Effect.gen(function*() {
  const sources = join((yield* Applications).directory, "workerd")
  const directory = yield* tempDir
  const { key, nodes: [node] } = yield* secureNode(join(directory, "cluster.pem"), "free:customers/*")
  const tls = newKey(["localhost"])
  const proxy = yield* Nginx.start({
    upstreams: [`127.0.0.1:${node.httpPort}`],
    tls,
    more: "proxy_ssl_protocols TLSv1.3;"
  })
  writeFileSync(join(directory, "proxy.pem"), tls.certificate)
  for (const [name, own] of Object.entries(settings)) {
    const output = { file: join(directory, `${name}.bundle.js`), codeSplitting: false }
    const input = join(sources, `${name}.js`)
    yield* Effect.promise(() => build({ input, external: /^node:/, platform: "neutral", output }))
    const modules = `modules = [(name = "main.js", esModule = embed "${name}.bundle.js")]`
    writeFileSync(join(directory, `${name}.capnp`), configuration(`${modules}, ${own}`))
  }
  // The package's `bin` is a wrapper that does not forward signals.
  const program: string = createRequire(join(sources, "main.js"))("workerd").default
  return {
    key,
    node,
    rpcAddress: `127.0.0.1:${node.rpcPort}`,
    nodeUrl: `https://127.0.0.1:${node.httpPort}`,
    proxyUrl: `https://${proxy.replace("127.0.0.1", "localhost")}`,
    proxyCertificate: tls.certificate,
    commandOf: (name: keyof typeof settings) => (port: number) => [
      program,
      "serve",
      "--verbose",
      `--socket-addr=http=127.0.0.1:${port}`,
      join(directory, `${name}.capnp`)
    ]
  }
})

/** The Workers, and a node that requires an access key. The layer also provides a client of that node. */
export class Workerd extends Context.Service<Workerd, Effect.Success<typeof make>>()("test/recipes/Workerd") {
  static readonly layer = Workerd.useSync(({ key, node }) => Node.layerOf(node, { key }))
    .pipe(Layer.unwrap, Layer.provideMerge(Layer.effect(Workerd, make)))
}
