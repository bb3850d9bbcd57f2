/**
 * The options of a client for programs that use promises.
 */
import type { KeySource } from "../transport/Credentials.ts"
import type { HttpHeaders } from "../transport/HttpNode.ts"
import type { DurationInput } from "./Types.ts"

/**
 * The options of a client. If one is wrong, `createClient` rejects with an `InvalidRequest` that names it.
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
   * The addresses of the nodes' client RPC, `host:port`. If only HTTP gets through, the base URLs of their HTTP
   * instead, `http://host:port`. A few nodes are enough: any node forwards to the leader. A URL may have a path, and
   * a user and a password for a proxy: `https://user:password@host/holdfast`.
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
   * process, such as `ann@web1 pid 2271`.
   */
  readonly label?: string | undefined
}
