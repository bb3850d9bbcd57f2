/**
 * The options of `createClient`: which nodes to use, how to authenticate, and the defaults for locks.
 */
import type { KeySource } from "../transport/Credentials.ts"
import type { HttpHeaders } from "../transport/NodeUrl.ts"
import type { DurationInput } from "./Types.ts"

/**
 * The options of a client. An invalid option makes `createClient` reject with an `InvalidRequest` that names it.
 *
 * @example
 * ```ts
 * import { type ClientOptions, createClient } from "holdfast/promise"
 *
 * const options: ClientOptions = { nodes: ["127.0.0.1:7081"], ttl: "10 seconds", label: "worker-1" }
 * await using client = await createClient(options)
 * await client.withLock("report", () => console.log("held by worker-1"))
 * ```
 */
export interface ClientOptions {
  /**
   * The nodes' RPC addresses (`host:port`) or, where only HTTP is allowed, their base URLs (`http://host:port`). A few
   * nodes are enough, because every node forwards to the leader. A URL may include a path and credentials for a proxy:
   * `https://user:password@host/holdfast`.
   */
  readonly nodes: ReadonlyArray<string>
  /** Additional HTTP headers: an object, or a function that is called for each HTTP request and WebSocket handshake. */
  readonly headers?: HttpHeaders | undefined
  /**
   * Whether a client with HTTP URLs uses the streaming API, a WebSocket, where it is available. With `false`, each
   * operation is a separate HTTP request. Default: `HOLDFAST_STREAMING`, or true.
   */
  readonly streaming?: boolean | undefined
  /**
   * Whether a client that holds or awaits a lock keeps a spare connection to another node. With `false`, it needs only
   * one connection, but a failover takes a handshake. Default: `HOLDFAST_SPARE`, or true.
   */
  readonly spare?: boolean | undefined
  /**
   * Whether the client tries `nodes` in the given order, instead of a random one. List the nearest node first.
   * Default: `HOLDFAST_NODES_ORDERED`, or false.
   */
  readonly nodesOrdered?: boolean | undefined
  /**
   * Whether a worker thread renews the locks while synchronous work blocks the event loop. With `false`, such work
   * loses its lock after the TTL. Default: `HOLDFAST_RENEWAL_THREAD`, or true.
   */
  readonly renewalThread?: boolean | undefined
  /**
   * The access key, or a function that returns the key for each new connection. With a key, the client uses TLS and
   * verifies the node's certificate before sending the key. Default: `HOLDFAST_KEY` or the contents of
   * `HOLDFAST_KEY_FILE`. An identity token (a JWT) can take the place of the key; `ca` then verifies the node.
   */
  readonly key?: KeySource | undefined
  /**
   * CAs to trust in addition to the cluster's certificate, for a proxy that terminates TLS: PEM, or `"default"` for
   * Node's trust store. Default: the contents of `HOLDFAST_CA_FILE`, or none.
   */
  readonly ca?: string | undefined
  /** How long a lock stays held after its holder crashes, unless the acquire sets `ttl`. Default: 15 seconds. */
  readonly ttl?: DurationInput | undefined
  /**
   * The name that other clients see for this holder, up to 128 bytes of UTF-8. Default: the user, host and process,
   * such as `ann@web1 pid 2271`.
   */
  readonly label?: string | undefined
}
