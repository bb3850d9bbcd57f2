/**
 * Reads the access key from `HOLDFAST_KEY`, or from the file named by `HOLDFAST_KEY_FILE`. CLI commands always use this
 * key. A client without a `key` option uses the key only after a node has required authentication.
 */
import { Config, Effect, Layer, Option, Result, Stream } from "effect"
import type { Buffer } from "node:buffer"
import { readFile, stat } from "node:fs/promises"
import type { NotAllowed } from "../../api/ProblemsAfterFirstRelease.ts"
import * as ConfigFile from "../../config/ConfigFile.ts"
import { describeReadError } from "../../config/KeyFileErrors.ts"
import { CredentialsError, type NoAnswer, type NoNodeAnswers } from "../ClientErrors.ts"
import { ClientTransport } from "./ClientTransport.ts"
import { untrustedCertificate } from "./ConnectionErrorHints.ts"
import { authenticated, type Credentials, credentialsFromKey, CurrentCredentials } from "./Credentials.ts"
import { withTrustRoots } from "./TrustRoots.ts"

export type CredentialsLookup = Effect.Effect<ReadonlyArray<Credentials>, CredentialsError>

/** Returns a lookup for the key in the environment, or null if no key variable is set. Each lookup rereads the file. */
export const keyFromEnv = (
  variables: Readonly<Record<string, string | undefined>>,
  ca?: string
): CredentialsLookup | null => {
  const { HOLDFAST_KEY: key = "", HOLDFAST_KEY_FILE: file = "" } = variables
  if (key !== "") return parseKey(key, "HOLDFAST_KEY", ca)
  return file === "" ? null : Effect.flatMap(readKeyText(file), (text) => parseKey(text, file, ca))
}

const parseKey = (text: string, source: string, ca: string | undefined): CredentialsLookup =>
  Effect.fromResult(Result.mapError(credentialsFromKey(text), (why) => credentialsError(source, why))).pipe(
    Effect.flatMap((credentials) => withTrustRoots(credentials, ca))
  )

/** Reads a key file as text. UTF-16 is accepted, because some versions of PowerShell use it for redirected output. */
const readKeyText = (path: string): Effect.Effect<string, CredentialsError> =>
  Effect.flatMap(
    readKeyFile(path),
    (content) => Effect.fromResult(Result.mapError(ConfigFile.textOf(content), (why) => credentialsError(path, why)))
  )

export const readKeyFile = (path: string): Effect.Effect<Buffer, CredentialsError> =>
  Effect.tryPromise({
    try: () => readFile(path),
    catch: (thrown) => credentialsError(path, `cannot be read: ${describeReadError(path, thrown)}`)
  })

export const credentialsError = (source: string, why: string): CredentialsError =>
  new CredentialsError(`${source} ${why}`)

const variable = (name: string) =>
  Effect.map(Effect.orElseSucceed(Config.option(Config.String(name)), Option.none), Option.getOrUndefined)

const variables = Effect.all({
  HOLDFAST_KEY: variable("HOLDFAST_KEY"),
  HOLDFAST_KEY_FILE: variable("HOLDFAST_KEY_FILE")
})

/**
 * Wraps a transport so that it reconnects with the key from the environment when a node requires authentication. `ca`
 * is the client's `ca` option, which applies with or without a key.
 */
export const withEnvironmentKey = (
  transport: Layer.Layer<ClientTransport>,
  ca?: string
): Layer.Layer<ClientTransport> =>
  Layer.effect(ClientTransport, Effect.map(ClientTransport, (transport) => authenticateOnDemand(transport, ca))).pipe(
    Layer.provide(transport)
  )

type Transport = ClientTransport["Service"]

const anonymous: Credentials = { pin: null, key: null, own: null }

/**
 * Detects a key file that has always been empty, such as a new Kubernetes Secret. Such a file is treated as no key, so
 * calls fail with `Unauthenticated`. If a file becomes empty later, the client assumes a rotation and keeps retrying.
 */
const makeKeyFileProbe = () => {
  let wasFilled = false
  let hasWarned = false
  const isUnfilled: Effect.Effect<boolean> = Effect.gen(function*() {
    const { HOLDFAST_KEY: key = "", HOLDFAST_KEY_FILE: file = "" } = yield* variables
    wasFilled ||= key !== "" || !(yield* isBlankFile(file))
    return !wasFilled
  })
  const warnOnce = Effect.flatMap(variables, ({ HOLDFAST_KEY_FILE: file }) => {
    if (hasWarned) return Effect.void
    hasWarned = true
    return Effect.logWarning(`the cluster requires an access key, but ${file} is empty: write a key to that file`)
  })
  return { observe: isUnfilled, lacksKey: Effect.tap(isUnfilled, (lacks) => lacks ? warnOnce : Effect.void) }
}

/** Whether the path is a regular file that is blank. Pipes are not read, because reading would consume the key. */
const isBlankFile = (path: string): Effect.Effect<boolean> =>
  Effect.tryPromise(() =>
    stat(path).then((stats) => stats.isFile() && readFile(path, "utf8").then((text) => text.trim() === ""))
  ).pipe(Effect.orElseSucceed(() => false))

const authenticateOnDemand = (transport: Transport, ca: string | undefined): Transport => {
  const unauthenticated = ca === undefined ? transport : authenticated(transport, withTrustRoots(anonymous, ca))
  const keyFile = makeKeyFileProbe()
  let isKeyRequired = false
  /** Returns a transport that uses the key. Null without a key, with other credentials, or for a plain HTTP URL. */
  const keyedFor = Effect.fnUntraced(function*(address: string): Effect.fn.Return<Transport | null> {
    const current = yield* Effect.orElseSucceed(yield* CurrentCredentials, () => null)
    const key = current?.length === 0 && !/^http:/i.test(address) ? keyFromEnv(yield* variables, ca) : null
    return key === null ? null : authenticated(transport, key)
  })
  return {
    ...transport,
    connect: Effect.fnUntraced(function*(address, onOutcomes) {
      const keyed = yield* keyedFor(address)
      if (keyed === null) return yield* unauthenticated.connect(address, onOutcomes)
      const withKey = Effect.suspend(() => {
        isKeyRequired = true
        return keyed.connect(address, onOutcomes)
      })
      if (isKeyRequired) return yield* withKey
      yield* keyFile.observe
      const withoutKey = Effect.map(unauthenticated.connect(address, onOutcomes), (link) => ({
        ...link,
        hasOtherKey: Effect.map(keyFile.lacksKey, (lacks) => !lacks && (isKeyRequired = true))
      }))
      return yield* Effect.catchIf(withoutKey, requiresKey, () => withKey)
    }),
    watch: (prefix) =>
      Stream.unwrap(Effect.map(keyedFor(transport.nodes[0] ?? ""), (keyed) => {
        if (keyed === null) return unauthenticated.watch(prefix)
        const withKey = Stream.suspend(() => {
          isKeyRequired = true
          return keyed.watch(prefix)
        })
        const retry = (error: NoNodeAnswers | NotAllowed) =>
          Stream.unwrap(Effect.map(keyFile.lacksKey, (lacks) => lacks ? Stream.fail(error) : withKey))
        return isKeyRequired ? withKey : Stream.catchIf(unauthenticated.watch(prefix), requiresKey, retry)
      }))
  }
}

/** Whether an error shows that a key is needed: the node required authentication, or its certificate is untrusted. */
const requiresKey = (error: NoAnswer | NoNodeAnswers | NotAllowed): boolean =>
  error._tag === "Unauthenticated" ||
  (error._tag === "NoAnswer" ? error.why : error.message).includes(untrustedCertificate)
