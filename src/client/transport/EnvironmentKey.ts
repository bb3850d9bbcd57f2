/**
 * The access key that a process is given by its surroundings: in `HOLDFAST_KEY`, or in the file that
 * `HOLDFAST_KEY_FILE` names. Commands use it at once. A client that was given no key uses it as soon as a node asks for
 * one; in an open cluster that never happens.
 */
import { Config, Effect, Layer, Option, Result, Stream } from "effect"
import type { Buffer } from "node:buffer"
import { readFile } from "node:fs/promises"
import type { NotAllowed } from "../../api/LaterProblems.ts"
import * as ConfigFile from "../../node/config/ConfigFile.ts"
import { readFault } from "../../node/config/ReadFault.ts"
import { type NoAnswer, type NoNodeAnswers, NotProven } from "../ClientErrors.ts"
import { ClientTransport } from "./ClientTransport.ts"
import { notTrusted } from "./HttpErrors.ts"
import { type Proof, proofBy, Proofs, proving } from "./Credentials.ts"
import { trusting } from "./TrustRoots.ts"

export type Found = Effect.Effect<ReadonlyArray<Proof>, NotProven>

/** Null if neither variable has a value. The file is read anew each time. */
export const keyIn = (variables: Readonly<Record<string, string | undefined>>, ca?: string): Found | null => {
  const { HOLDFAST_KEY: key = "", HOLDFAST_KEY_FILE: file = "" } = variables
  if (key !== "") return ofKey(key, "HOLDFAST_KEY", ca)
  return file === "" ? null : Effect.flatMap(savedText(file), (text) => ofKey(text, file, ca))
}

const ofKey = (text: string, place: string, ca: string | undefined): Found =>
  Effect.fromResult(Result.mapError(proofBy(text), (why) => notProven(place, why))).pipe(
    Effect.flatMap((proof) => trusting(proof, ca))
  )

/** `holdfast key new … > worker.key` writes UTF-16 in some versions of PowerShell. */
const savedText = (path: string): Effect.Effect<string, NotProven> =>
  Effect.flatMap(
    contentOf(path),
    (content) => Effect.fromResult(Result.mapError(ConfigFile.textOf(content), (why) => notProven(path, why)))
  )

export const contentOf = (path: string): Effect.Effect<Buffer, NotProven> =>
  Effect.tryPromise({
    try: () => readFile(path),
    catch: (thrown) => notProven(path, `cannot be read: ${readFault(path, thrown)}`)
  })

export const notProven = (place: string, why: string): NotProven => new NotProven(`${place} ${why}`)

const variable = (name: string) =>
  Effect.map(Effect.orElseSucceed(Config.option(Config.String(name)), Option.none), Option.getOrUndefined)

const variables = Effect.all({
  HOLDFAST_KEY: variable("HOLDFAST_KEY"),
  HOLDFAST_KEY_FILE: variable("HOLDFAST_KEY_FILE")
})

/**
 * The same transport. When a node asks for a key, the client connects anew with that of the process. `ca` is the option
 * of the client, and counts without a key too.
 */
export const withKeyWhenAsked = (
  transport: Layer.Layer<ClientTransport>,
  ca?: string
): Layer.Layer<ClientTransport> =>
  Layer.effect(ClientTransport, Effect.map(ClientTransport, (nodes) => whenAsked(nodes, ca))).pipe(
    Layer.provide(transport)
  )

type Nodes = ClientTransport["Service"]

const nobody: Proof = { pin: null, key: null, own: null }

const whenAsked = (nodes: Nodes, ca: string | undefined): Nodes => {
  const bareNodes = ca === undefined ? nodes : proving(nodes, trusting(nobody, ca))
  let isAsked = false
  /** With the key; null if there is none, if another proof is used already, or if others could read it on its way. */
  const keyedFor = Effect.fnUntraced(function*(address: string): Effect.fn.Return<Nodes | null> {
    const shown = yield* Effect.orElseSucceed(yield* Proofs, () => null)
    const key = shown?.length === 0 && !/^http:/i.test(address) ? keyIn(yield* variables, ca) : null
    return key === null ? null : proving(nodes, key)
  })
  return {
    ...nodes,
    connect: Effect.fnUntraced(function*(address, hear) {
      const keyed = yield* keyedFor(address)
      if (keyed === null) return yield* bareNodes.connect(address, hear)
      const again = Effect.suspend(() => {
        isAsked = true
        return keyed.connect(address, hear)
      })
      if (isAsked) return yield* again
      const bare = Effect.map(bareNodes.connect(address, hear), (link) => ({
        ...link,
        hasOtherKey: Effect.sync(() => (isAsked = true))
      }))
      return yield* Effect.catchIf(bare, asksForKey, () => again)
    }),
    watch: (prefix) =>
      Stream.unwrap(Effect.map(keyedFor(nodes.nodes[0] ?? ""), (keyed) => {
        if (keyed === null) return bareNodes.watch(prefix)
        const again = Stream.suspend(() => {
          isAsked = true
          return keyed.watch(prefix)
        })
        return isAsked ? again : Stream.catchIf(bareNodes.watch(prefix), asksForKey, () => again)
      }))
  }
}

/** A node refuses, or it shows a certificate for which only the access key vouches. */
const asksForKey = (error: NoAnswer | NoNodeAnswers | NotAllowed): boolean =>
  error._tag === "Unauthenticated" || (error._tag === "NoAnswer" ? error.why : error.message).includes(notTrusted)
