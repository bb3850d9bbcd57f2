/**
 * What the package's own transports add to the public `ClientTransport` interface. A custom transport has none of it:
 * its connections count as streams, and it gets no spare.
 */
import type { Effect, Scope } from "effect"
import { NoAnswer } from "../ClientErrors.ts"
import type { Failure, Kind, NodeState, Options } from "../manager/Events.ts"
import type { ClientTransport, Link, OnOutcomes } from "./ClientTransport.ts"

export interface NetworkTransport extends Omit<ClientTransport["Service"], "connect"> {
  readonly capabilities?: Omit<Options, "seed">
  /** Whether an address is a host name whose IP addresses are listed too. */
  readonly isAlias?: (address: string) => boolean
  readonly connect: (
    address: string,
    onOutcomes: OnOutcomes,
    options?: DialOptions
  ) => Effect.Effect<Link, NoAnswer, Scope.Scope>
}

export interface DialOptions {
  readonly kind?: Kind
  readonly onNode?: (state: NodeState, clusterId: string | undefined, hasSessionLimit: boolean) => void
  /** Called when one request has failed without a node's response, and the connection remains usable. */
  readonly onRequestLost?: (id: number, why: string) => void
}

/** A failed dial of a stream, with its evidence for or against plain HTTP. */
export class NoStream extends NoAnswer {
  declare readonly failure: Failure
  declare readonly isKeyKnown: boolean

  static of(address: string, why: string, failure: Failure, isKeyKnown = false): NoStream {
    return Object.assign(new NoStream({ address, why }), { failure, isKeyKnown })
  }
}

/** A dial has failed because the credentials could not be read. */
export class NoCredentials extends NoAnswer {}

export const failureOf = (error: NoAnswer): Failure => error instanceof NoStream ? error.failure : "failed"
