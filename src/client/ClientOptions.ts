/**
 * The options of a client for Effect programs. They are checked before any connection: a malformed address or
 * duration fails at once.
 */
import { Effect, Layer, Option } from "effect"
import { parseAddress } from "../api/Address.ts"
import { InvalidRequest } from "../api/Problems.ts"
import { processLabel } from "./DefaultLabel.ts"
import { Client } from "./engine/Client.ts"
import { LeaseClock } from "./LeaseClock.ts"
import type { DurationInput } from "./LockOptions.ts"
import type { ClientTransport } from "./transport/ClientTransport.ts"
import { credentialsOf, type KeySource, withCredentials } from "./transport/Credentials.ts"
import { withEnvironmentKey } from "./transport/EnvironmentKey.ts"
import { checkHeaders, type HttpHeaders, parseNode } from "./transport/HttpNode.ts"
import * as HttpTransport from "./transport/HttpTransport.ts"
import * as RpcTransport from "./transport/RpcTransport.ts"
import { checkCa } from "./transport/TrustRoots.ts"

/**
 * The options of a client. If one is wrong, `InvalidRequest` names it.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { type ClientOptions, LockClient } from "holdfast"
 *
 * const options: ClientOptions = { nodes: ["127.0.0.1:7081"], ttl: "10 seconds", label: "worker-1" }
 *
 * const program = Effect.gen(function*() {
 *   yield* (yield* LockClient).withLock("report")(Effect.log("held by worker-1"))
 * })
 *
 * await Effect.runPromise(program.pipe(Effect.provide(LockClient.layerRpc(options))))
 * ```
 */
export interface ClientOptions {
  /**
   * The addresses of the nodes' client RPC, `host:port`. If only HTTP gets through, the base URLs of their HTTP
   * instead, `http://host:port`. A few nodes are enough: any node forwards to the leader. A name with several
   * addresses stands for as many nodes; the client looks it up whenever it needs another node. A URL may have a path,
   * and a user and a password for a proxy: `https://user:password@host/holdfast`.
   */
  readonly nodes: ReadonlyArray<string>
  /** Over HTTP, additional headers for each request: an object, or a function that is called for each request. */
  readonly headers?: HttpHeaders | undefined
  /**
   * The access key of the program, or a function that returns it for each new connection. With a key the client
   * encrypts its connections, and sends the key only to a node that has proved to belong to the cluster. Default: the
   * key in `HOLDFAST_KEY`, or in the file that `HOLDFAST_KEY_FILE` names, as soon as a node asks for one.
   */
  readonly key?: KeySource | undefined
  /**
   * Whose certificates the client trusts besides the cluster of its key, where a proxy ends TLS: authorities in PEM, or
   * `"default"` for those that Node trusts. Default: those in the file that `HOLDFAST_CA_FILE` names, or else none.
   */
  readonly ca?: string | undefined
  /** How long a lock stays held after its holder has died, unless the acquire says otherwise. Default: 15 seconds. */
  readonly ttl?: DurationInput | undefined
  /**
   * The name under which others see this client as a holder: at most 128 bytes of UTF-8. Default: user, host and
   * process, such as `ann@web1 pid 2271`; in `holdfast/testing` empty.
   */
  readonly label?: string | undefined
}

export type EngineOptions = Omit<ClientOptions, "nodes" | "headers" | "key" | "ca">

/** A client of these nodes. */
export const engineOf = (options: ClientOptions): Layer.Layer<Client, InvalidRequest> =>
  Client.layer({ ...options, label: options.label ?? processLabel() }).pipe(
    Layer.provide([Layer.unwrap(transportTo(options)), LeaseClock.layer])
  )

const transportTo = Effect.fnUntraced(function*({ ca, headers, key, nodes }: ClientOptions) {
  const isList: unknown = Array.isArray(nodes) && nodes.length > 0 && nodes.every((node) => typeof node === "string")
  if (isList !== true) return yield* wrong("must be a list that names at least one node")
  const given = nodes.map((node) => node.trim())
  const urls = given.filter((node) => /^https?:/i.test(node))
  if (urls.length > 0 && urls.length < given.length) {
    return yield* wrong("must be all alike: addresses of client RPC, or URLs of HTTP")
  }
  yield* checkHeaders(headers)
  yield* checkCa(ca)
  const proofs = key === undefined ? null : yield* credentialsOf(key, ca)
  const proven = (transport: Layer.Layer<ClientTransport>) =>
    proofs === null ? withEnvironmentKey(transport, ca) : withCredentials(transport, proofs)
  if (urls.length > 0) {
    if (key !== undefined && urls.some((url) => /^http:/i.test(url))) return yield* notPlain
    return proven(HttpTransport.layer(yield* readAll(urls, (url) => parseNode(url, headers))))
  }
  if (headers !== undefined) return yield* noHeaders
  return proven(RpcTransport.layer(yield* readAll(given, parseAddress)))
})

const notPlain = Effect.fail(
  new InvalidRequest({
    field: "key",
    detail: "A key goes over encrypted connections only: begin `nodes` with https://."
  })
)

const readAll = <A>(nodes: ReadonlyArray<string>, read: (node: string) => Option.Option<A>) =>
  Effect.forEach(
    nodes,
    (node) => Option.match(read(node), { onNone: () => wrong(notLike(node)), onSome: Effect.succeed })
  )

const wrong = (what: string) => Effect.fail(new InvalidRequest({ field: "nodes", detail: `\`nodes\` ${what}.` }))

const noHeaders = Effect.fail(
  new InvalidRequest({ field: "headers", detail: "`headers` are for nodes that are given by URLs of their HTTP." })
)

const notLike = (node: string) =>
  `must be like "127.0.0.1:7081" or "http://127.0.0.1:8081", and ${JSON.stringify(withoutPassword(node))} is not`

const withoutPassword = (node: string): string => node.replace(/^(\w+:\/\/)?.*@/s, "$1…@")
