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
import { CredentialsError, type NoAnswer, type NoNodeAnswers } from "../ClientErrors.ts"
import { ClientTransport } from "./ClientTransport.ts"
import { authenticated, type Credentials, credentialsFromKey, CurrentCredentials } from "./Credentials.ts"
import { untrustedCertificate } from "./HttpErrors.ts"
import { withTrustRoots } from "./TrustRoots.ts"

export type CredentialsLookup = Effect.Effect<ReadonlyArray<Credentials>, CredentialsError>

/** Null if neither variable has a value. The file is read anew each time. */
export const keyFromEnv = (
  variables: Readonly<Record<string, string | undefined>>,
  ca?: string
): CredentialsLookup | null => {
  const { HOLDFAST_KEY: key = "", HOLDFAST_KEY_FILE: file = "" } = variables
  if (key !== "") return ofKey(key, "HOLDFAST_KEY", ca)
  return file === "" ? null : Effect.flatMap(savedText(file), (text) => ofKey(text, file, ca))
}

const ofKey = (text: string, place: string, ca: string | undefined): CredentialsLookup =>
  Effect.fromResult(Result.mapError(credentialsFromKey(text), (why) => credentialsError(place, why))).pipe(
    Effect.flatMap((proof) => withTrustRoots(proof, ca))
  )

/** `holdfast key new … > worker.key` writes UTF-16 in some versions of PowerShell. */
const savedText = (path: string): Effect.Effect<string, CredentialsError> =>
  Effect.flatMap(
    readKeyFile(path),
    (content) => Effect.fromResult(Result.mapError(ConfigFile.textOf(content), (why) => credentialsError(path, why)))
  )

export const readKeyFile = (path: string): Effect.Effect<Buffer, CredentialsError> =>
  Effect.tryPromise({
    try: () => readFile(path),
    catch: (thrown) => credentialsError(path, `cannot be read: ${readFault(path, thrown)}`)
  })

export const credentialsError = (place: string, why: string): CredentialsError =>
  new CredentialsError(`${place} ${why}`)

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
export const withEnvironmentKey = (
  transport: Layer.Layer<ClientTransport>,
  ca?: string
): Layer.Layer<ClientTransport> =>
  Layer.effect(ClientTransport, Effect.map(ClientTransport, (nodes) => whenAsked(nodes, ca))).pipe(
    Layer.provide(transport)
  )

type Nodes = ClientTransport["Service"]

const nobody: Credentials = { pin: null, key: null, own: null }

const whenAsked = (nodes: Nodes, ca: string | undefined): Nodes => {
  const bareNodes = ca === undefined ? nodes : authenticated(nodes, withTrustRoots(nobody, ca))
  let isAsked = false
  /** With the key; null if there is none, if another proof is used already, or if others could read it on its way. */
  const keyedFor = Effect.fnUntraced(function*(address: string): Effect.fn.Return<Nodes | null> {
    const shown = yield* Effect.orElseSucceed(yield* CurrentCredentials, () => null)
    const key = shown?.length === 0 && !/^http:/i.test(address) ? keyFromEnv(yield* variables, ca) : null
    return key === null ? null : authenticated(nodes, key)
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
  error._tag === "Unauthenticated" ||
  (error._tag === "NoAnswer" ? error.why : error.message).includes(untrustedCertificate)
