/**
 * How a client and a node prove their identities to each other. The proofs are looked up for each connection, so a
 * program can change its key while it runs.
 */
import { Context, Effect, Layer, Result, Stream } from "effect"
import * as AccessKey from "../../access/AccessKey.ts"
import { InvalidRequest } from "../../api/Problems.ts"
import { NoAnswer, NotProven } from "../ClientErrors.ts"
import { ClientTransport } from "./ClientTransport.ts"
import { trusting } from "./TrustRoots.ts"

export interface Proof {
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
export const Proofs = Context.Reference<Effect.Effect<ReadonlyArray<Proof>, NotProven>>("client/transport/Proofs", {
  defaultValue: () => Effect.succeed([])
})

export const proofBy = (text: string): Result.Result<Proof, string> =>
  Result.map(AccessKey.parse(text), ({ pin }) => ({ pin, key: text.trim(), own: null }))

/** Fails at once if the key is malformed. No message repeats the key. `ca` is the option of the client. */
export const proofsOf = (
  source: KeySource,
  ca?: string
): Effect.Effect<Effect.Effect<ReadonlyArray<Proof>, NotProven>, InvalidRequest> => {
  if (typeof source === "function") return Effect.succeed(asked(source, ca))
  return Effect.mapBoth(Effect.fromResult(proofBy(String(source))), {
    onSuccess: (proof) => trusting(proof, ca),
    onFailure: (why) => new InvalidRequest({ field: "key", detail: `\`key\` ${why}.` })
  })
}

type Nodes = ClientTransport["Service"]

/** The same transport, with these proofs. */
export const withProofs = (
  transport: Layer.Layer<ClientTransport>,
  proofs: Effect.Effect<ReadonlyArray<Proof>, NotProven>
): Layer.Layer<ClientTransport> =>
  Layer.effect(ClientTransport, Effect.map(ClientTransport, (nodes) => proving(nodes, proofs))).pipe(
    Layer.provide(transport)
  )

export const proving = (nodes: Nodes, proofs: Effect.Effect<ReadonlyArray<Proof>, NotProven>): Nodes => ({
  ...nodes,
  connect: (address, hear) =>
    Effect.gen(function*() {
      const shown = yield* Effect.mapError(proofs, ({ message: why }) => new NoAnswer({ address, why }))
      const link = yield* Effect.provideService(nodes.connect(address, hear), Proofs, Effect.succeed(shown))
      return { ...link, hasOtherKey: hasOther(proofs, shown) }
    }),
  watch: (prefix) => Stream.provideService(nodes.watch(prefix), Proofs, proofs)
})

/** A program that has none at the moment may have one soon, and is asked again for the next link. */
const hasOther = (proofs: Effect.Effect<ReadonlyArray<Proof>, NotProven>, [shown]: ReadonlyArray<Proof>) =>
  Effect.match(proofs, { onFailure: () => true, onSuccess: ([present]) => present?.key !== shown?.key })

const asked = (
  source: () => string | PromiseLike<string>,
  ca: string | undefined
): Effect.Effect<ReadonlyArray<Proof>, NotProven> =>
  Effect.tryPromise({
    try: () => new Promise<string>((resolve) => resolve(source())),
    catch: (error) => new NotProven(`\`key\` failed: ${error instanceof Error ? error.message : String(error)}`)
  }).pipe(
    Effect.flatMap((text) => Effect.fromResult(proofBy(String(text)))),
    Effect.mapError((why) => typeof why === "string" ? new NotProven(`what \`key\` gave ${why}`) : why),
    Effect.flatMap((proof) => trusting(proof, ca))
  )
