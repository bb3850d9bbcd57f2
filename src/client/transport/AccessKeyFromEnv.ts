/**
 * Reads the access key from `HOLDFAST_KEY`, or from the file named by `HOLDFAST_KEY_FILE`. CLI commands always use this
 * key. A client without a `key` option uses the key only after a node has required authentication. With an
 * identity token and a CA, that client verifies every node from the start, whether or not it sends the token.
 * So does a client whose key file has never been readable, because that file may contain a token.
 */
import { Config, Effect, Layer, Option, Result, Stream } from "effect"
import type { Buffer } from "node:buffer"
import { readFile, stat } from "node:fs/promises"
import { isIdentityToken } from "../../access/IdentityTokenFormat.ts"
import type { NotAllowed } from "../../api/Problems.ts"
import * as ConfigFile from "../../config/ConfigFile.ts"
import { describeReadError } from "../../config/KeyFileErrors.ts"
import { CredentialsError, NoAnswer, type NoNodeAnswers, unreachableError } from "../ClientErrors.ts"
import { ClientTransport } from "./ClientTransport.ts"
import { untrustedCertificate } from "./ConnectionErrorHints.ts"
import { authenticated, type Credentials, credentialsFromKey, CurrentCredentials, withRotation } from "./Credentials.ts"
import { failureOf } from "./NetworkTransport.ts"
import { caFile, unverifiedWarning, withTrustRoots } from "./TrustRoots.ts"

export type CredentialsLookup = Effect.Effect<ReadonlyArray<Credentials>, CredentialsError>

/** Returns a lookup for the key in the environment, or null if no key variable is set. Each lookup rereads the file. */
export const keyFromEnv = (
  variables: Readonly<Record<string, string | undefined>>,
  ca?: string
): CredentialsLookup | null => {
  const { HOLDFAST_KEY: key = "", HOLDFAST_KEY_FILE: file = "" } = variables
  if (key !== "") return parseKey(key, "HOLDFAST_KEY", ca)
  return file === "" ? null : keyFromFile(file, ca)
}

const keyFromFile = Effect.fnUntraced(function*(path: string, ca: string | undefined) {
  const text = yield* readKeyText(path)
  const all = yield* parseKey(text, path, ca)
  if (!isIdentityToken(text.trim()) || (yield* isSpecialFile(path))) return all
  return all.map((credentials): Credentials => ({ ...credentials, isFromFile: true }))
})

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

/** How a client with a key variable must verify nodes before a node has required its key. */
type Verification =
  /** Not at all: there is no CA, or the key is an access key. */
  | { readonly _tag: "Optional" }
  /** The key file is empty, which counts as having no key. */
  | { readonly _tag: "NoKey" }
  /** By sending the key from the start. */
  | { readonly _tag: "WithKey" }
  /** With these credentials, which contain no key. */
  | { readonly _tag: "WithoutKey"; readonly lookup: CredentialsLookup }
  /** By the CA, because the key file may contain an identity token. */
  | { readonly _tag: "Unreadable"; readonly error: CredentialsError }

/**
 * Creates the function that determines the `Verification` for each connection. It remembers the kind of key that it has
 * read, so a key file that is briefly missing changes nothing, and an identity token is never forgotten.
 */
const makeVerification = (ca: string | undefined): Effect.Effect<Verification> => {
  let token: string | null = null
  let hadAccessKey = false
  return Effect.gen(function*() {
    if (ca === undefined && (yield* caFile) === "") return { _tag: "Optional" }
    const { HOLDFAST_KEY: key = "", HOLDFAST_KEY_FILE: file = "" } = yield* variables
    // A pipe may contain a token, but reading it here would consume the key.
    if (key === "" && (yield* isSpecialFile(file))) return { _tag: "WithKey" }
    const read = key === "" ? yield* Effect.result(readKeyText(file)) : Result.succeed(key)
    const text = Result.getOrElse(read, () => "").trim()
    if (isIdentityToken(text)) token = text
    else hadAccessKey ||= text !== ""
    if (token !== null) {
      const withToken = withTrustRoots({ ...anonymous, key: token }, ca)
      return { _tag: "WithoutKey", lookup: Effect.map(withToken, (all) => all.map((one) => ({ ...one, key: null }))) }
    }
    if (hadAccessKey) return { _tag: "Optional" }
    return Result.isFailure(read) ? { _tag: "Unreadable", error: read.failure } : { _tag: "NoKey" }
  })
}

const isSpecialFile = (path: string): Effect.Effect<boolean> =>
  Effect.orElseSucceed(Effect.tryPromise(() => stat(path).then((stats) => !stats.isFile())), () => false)

const isPlainHttp = (address: string): boolean => /^http:/i.test(address)

/** Whether a client without a key connects to this address without TLS. */
const isPlaintext = (address: string, ca: string | undefined): boolean =>
  isPlainHttp(address) || (ca === undefined && !/^https:/i.test(address))

const unverifiable = "does not use TLS, which a client with an identity token and a CA requires: use an https:// URL"

/** Creates a function that warns once if a client has a CA and no key, and connects to this address without TLS. */
const makeUnverifiedWarning = (ca: string | undefined) => {
  let hasWarned = false
  return Effect.fnUntraced(function*(address: string) {
    const hasCa = ca !== undefined || (yield* caFile) !== ""
    if (hasWarned || !hasCa || !isPlaintext(address, ca)) return
    hasWarned = true
    yield* Effect.logWarning(unverifiedWarning)
  })
}

/** The transports for a node, without and with the key from the environment. Null where one is not allowed. */
type Transports =
  | { readonly keyless: Transport; readonly keyed: null }
  | { readonly keyless: Transport | null; readonly keyed: Transport }

const makeTransportLookup = (transport: Transport, ca: string | undefined) => {
  const unverified = ca === undefined ? transport : authenticated(transport, withTrustRoots(anonymous, ca))
  const verification = makeVerification(ca)
  const warn = makeUnverifiedWarning(ca)
  const keylessFor = (required: Verification): Transport | null => {
    if (required._tag === "WithKey") return null
    if (required._tag === "WithoutKey") return authenticated(transport, required.lookup)
    return required._tag === "Unreadable" ? authenticated(transport, withTrustRoots(anonymous, ca)) : unverified
  }
  return Effect.fnUntraced(function*(address: string): Effect.fn.Return<Transports, NoAnswer> {
    // Credentials in the Effect context take precedence, even if they cannot be read.
    const current = yield* Effect.orElseSucceed(yield* CurrentCredentials, () => null)
    if (current?.length !== 0) return { keyless: unverified, keyed: null }
    const key = keyFromEnv(yield* variables, ca)
    const required: Verification = key === null ? { _tag: "NoKey" } : yield* verification
    if (required._tag === "Unreadable" && isPlaintext(address, ca)) {
      return yield* new NoAnswer({ address, why: `cannot be verified, because ${required.error.message}` })
    }
    if (isPlainHttp(address) && (required._tag === "WithKey" || required._tag === "WithoutKey")) {
      return yield* new NoAnswer({ address, why: unverifiable })
    }
    if (required._tag === "NoKey" || isPlainHttp(address)) yield* warn(address)
    if (key === null || isPlainHttp(address)) return { keyless: unverified, keyed: null }
    return { keyless: keylessFor(required), keyed: authenticated(transport, key) }
  })
}

const authenticateOnDemand = (transport: Transport, ca: string | undefined): Transport => {
  const transportsFor = makeTransportLookup(transport, ca)
  const keyFile = makeKeyFileProbe()
  let isKeyRequired = false
  return {
    ...transport,
    connect: Effect.fnUntraced(function*(address, onOutcomes, preference) {
      const { keyed, keyless } = yield* transportsFor(address)
      if (keyed === null) return yield* keyless.connect(address, onOutcomes, preference)
      const withKey = Effect.suspend(() => {
        isKeyRequired = true
        return keyed.connect(address, onOutcomes, preference)
      })
      if (isKeyRequired || keyless === null) return yield* withKey
      yield* keyFile.observe
      const withoutKey = Effect.map(keyless.connect(address, onOutcomes, preference), (link) =>
        withRotation(link, {
          hasOtherKey: Effect.map(keyFile.lacksKey, (lacks) => !lacks && (isKeyRequired = true))
        }))
      return yield* Effect.catchTag(withoutKey, "NoAnswer", (error) => {
        if (failureOf(error) !== "unauthenticated") return requiresKey(error) ? withKey : Effect.fail(error)
        return Effect.flatMap(keyFile.lacksKey, (lacks) => lacks ? Effect.fail(error) : withKey)
      })
    }),
    watch: (prefix) =>
      Stream.unwrap(Effect.gen(function*() {
        // A watch may use any node, so each of them must be acceptable.
        const lookups = Effect.forEach(transport.nodes, transportsFor)
        const [first] = yield* Effect.mapError(lookups, (noAnswer) => unreachableError([noAnswer]))
        const { keyed, keyless } = first!
        if (keyed === null) return keyless.watch(prefix)
        const withKey = Stream.suspend(() => {
          isKeyRequired = true
          return keyed.watch(prefix)
        })
        const retry = (error: NoNodeAnswers | NotAllowed) =>
          Stream.unwrap(Effect.map(keyFile.lacksKey, (lacks) => lacks ? Stream.fail(error) : withKey))
        return isKeyRequired || keyless === null ? withKey : Stream.catchIf(keyless.watch(prefix), requiresKey, retry)
      }))
  }
}

/** Whether an error shows that a key is needed: the node required authentication, or its certificate is untrusted. */
const requiresKey = (error: NoAnswer | NoNodeAnswers | NotAllowed): boolean =>
  error._tag === "Unauthenticated" ||
  (error._tag === "NoAnswer" ? error.why : error.message).includes(untrustedCertificate)
