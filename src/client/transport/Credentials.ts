/**
 * How a client and a node prove their identities to each other. The proofs are looked up for each connection, so a
 * program can change its key while it runs.
 */
import { Context, Effect, Layer, Result, Stream } from "effect"
import * as AccessKey from "../../access/AccessKey.ts"
import { InvalidRequest } from "../../api/Problems.ts"
import { CredentialsError, NoAnswer } from "../ClientErrors.ts"
import { ClientTransport } from "./ClientTransport.ts"
import { withTrustRoots } from "./TrustRoots.ts"

export interface Credentials {
  /**
   * The pin that the node's certificate must have, or the beginning of it, in hex. Null: the certificate must be
   * valid for its host.
   */
  readonly pin: string | null
  /** The access key, which is sent only to a node that has proved its identity. */
  readonly key: string | null
  /** The cluster's own key as PEM. It gives the client the rights of an operator. */
  readonly own: { readonly key: string; readonly cert: string } | null
  /** The authorities that a certificate may come from, in PEM; those that Node trusts if they are not given. */
  readonly ca?: string
  /** What else the user should hear if the node cannot show the pin. */
  readonly besides?: string
}

/** An access key, or a function that returns one for each connection. */
export type KeySource = string | (() => string | PromiseLike<string>)

/**
 * The proofs of clients without a key of their own: usually none. There are several while the cluster changes its
 * key: then the first one counts whose pin the node can show.
 */
export const CurrentCredentials = Context.Reference<Effect.Effect<ReadonlyArray<Credentials>, CredentialsError>>(
  "client/transport/Proofs",
  {
    defaultValue: () => Effect.succeed([])
  }
)

export const credentialsFromKey = (text: string): Result.Result<Credentials, string> =>
  Result.map(AccessKey.parse(text), ({ pin }) => ({ pin, key: text.trim(), own: null }))

/** Fails at once if the key is malformed. No message repeats the key. `ca` is the option of the client. */
export const credentialsOf = (
  source: KeySource,
  ca?: string
): Effect.Effect<Effect.Effect<ReadonlyArray<Credentials>, CredentialsError>, InvalidRequest> => {
  if (typeof source === "function") return Effect.succeed(asked(source, ca))
  return Effect.mapBoth(Effect.fromResult(credentialsFromKey(String(source))), {
    onSuccess: (proof) => withTrustRoots(proof, ca),
    onFailure: (why) => new InvalidRequest({ field: "key", detail: `\`key\` ${why}.` })
  })
}

type Nodes = ClientTransport["Service"]

/** The same transport, with these proofs. */
export const withCredentials = (
  transport: Layer.Layer<ClientTransport>,
  proofs: Effect.Effect<ReadonlyArray<Credentials>, CredentialsError>
): Layer.Layer<ClientTransport> =>
  Layer.effect(ClientTransport, Effect.map(ClientTransport, (nodes) => authenticated(nodes, proofs))).pipe(
    Layer.provide(transport)
  )

export const authenticated = (
  nodes: Nodes,
  proofs: Effect.Effect<ReadonlyArray<Credentials>, CredentialsError>
): Nodes => ({
  ...nodes,
  connect: (address, hear) =>
    Effect.gen(function*() {
      const shown = yield* Effect.mapError(proofs, ({ message: why }) => new NoAnswer({ address, why }))
      const link = yield* Effect.provideService(nodes.connect(address, hear), CurrentCredentials, Effect.succeed(shown))
      return { ...link, hasOtherKey: hasOther(proofs, shown) }
    }),
  watch: (prefix) => Stream.provideService(nodes.watch(prefix), CurrentCredentials, proofs)
})

/** A program that has none at the moment may have one soon, and is asked again for the next link. */
const hasOther = (
  proofs: Effect.Effect<ReadonlyArray<Credentials>, CredentialsError>,
  [shown]: ReadonlyArray<Credentials>
) => Effect.match(proofs, { onFailure: () => true, onSuccess: ([present]) => present?.key !== shown?.key })

const asked = (
  source: () => string | PromiseLike<string>,
  ca: string | undefined
): Effect.Effect<ReadonlyArray<Credentials>, CredentialsError> =>
  Effect.tryPromise({
    try: () => new Promise<string>((resolve) => resolve(source())),
    catch: (error) => new CredentialsError(`\`key\` failed: ${error instanceof Error ? error.message : String(error)}`)
  }).pipe(
    Effect.flatMap((text) => Effect.fromResult(credentialsFromKey(String(text)))),
    Effect.mapError((why) => typeof why === "string" ? new CredentialsError(`what \`key\` gave ${why}`) : why),
    Effect.flatMap((proof) => withTrustRoots(proof, ca))
  )
