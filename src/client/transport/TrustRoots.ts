/**
 * The CAs that a client trusts in addition to the cluster key pinned in its access key. They come from the `ca` option
 * or from the file named by `HOLDFAST_CA_FILE`. If there is no pin and no configured CA, Node's trust store applies.
 * The file is read for each connection, so it can be replaced without a restart.
 */
import { Config, Effect, Result } from "effect"
import { X509Certificate } from "node:crypto"
import { isIdentityToken } from "../../access/IdentityTokenFormat.ts"
import { InvalidRequest } from "../../api/Problems.ts"
import { readTextFile } from "../../config/TextFile.ts"
import { pinOf } from "../../net/Pin.ts"
import { CredentialsError } from "../ClientErrors.ts"
import type { Credentials } from "./Credentials.ts"

const variable = "HOLDFAST_CA_FILE"

/** The value of `ca` that selects Node's trust store. */
const systemStore = "default"

/** The path in `HOLDFAST_CA_FILE`, or "". */
export const caFile: Effect.Effect<string> = Effect.orElseSucceed(Config.String(variable), () => "")

/** The warning for a client that has a CA but connects without TLS. The CA may be meant for a proxy. */
export const unverifiedWarning = "a CA is configured, but the client connects without TLS and does not verify the " +
  "node: set HOLDFAST_KEY or HOLDFAST_KEY_FILE to use TLS"

/** Expands credentials into one entry per way of verifying the server: by pinned key, and by CA. */
export const withTrustRoots = (
  credentials: Credentials,
  ca?: string
): Effect.Effect<ReadonlyArray<Credentials>, CredentialsError> => {
  if (ca !== undefined) return Effect.succeed(variants(credentials, ca === systemStore ? {} : { ca }))
  return Effect.flatMap(caFile, (name) => {
    if (name === "") return Effect.succeed([credentials])
    const read = Effect.map(textOf(name), (text) => variants(credentials, { ca: text }))
    // With a pin, the file is needed only if a proxy terminates TLS.
    return credentials.pin === null
      ? read
      : read.pipe(Effect.catch(({ message }) => Effect.succeed([{ ...credentials, hint: message }])))
  })
}

const variants = (credentials: Credentials, authorities: { readonly ca?: string }): ReadonlyArray<Credentials> => {
  const byAuthority = { ...credentials, pin: null, ...authorities }
  if (credentials.pin !== null) return [credentials, byAuthority]
  const pins = isIdentityToken(credentials.key ?? "") ? clusterPinsIn(authorities.ca ?? "") : []
  return [...pins.map((pin) => ({ ...credentials, pin })), byAuthority]
}

/**
 * An identity token has no pin, so the cluster's certificate, which is self-signed and not a CA, supplies it. The
 * client can then follow the leader to an address that the certificate does not name.
 */
const clusterPinsIn = (pem: string): ReadonlyArray<string> =>
  (pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).flatMap((block) => {
    const certificate = Result.getOrNull(Result.try(() => new X509Certificate(block)))
    return certificate !== null && !certificate.ca && certificate.subject === certificate.issuer
      ? [pinOf(certificate)]
      : []
  })

const textOf = (path: string): Effect.Effect<string, CredentialsError> =>
  readTextFile(path).pipe(
    Effect.mapError((why) => new CredentialsError(`${variable} ${why}`)),
    // With an empty list, TLS would fall back to Node's trust store.
    Effect.filterOrFail(
      hasCertificate,
      () => new CredentialsError(`${variable} names a file that contains no PEM certificate`)
    )
  )

const hasCertificate = (text: unknown): boolean =>
  typeof text === "string" && /-----BEGIN (TRUSTED )?CERTIFICATE-----/.test(text)

/** Validates the `ca` option, which must contain a PEM certificate or be `"default"`. */
export const checkCa = (ca: string | undefined): Effect.Effect<void, InvalidRequest> =>
  ca === undefined || ca === systemStore || hasCertificate(ca) ? Effect.void : Effect.fail(
    new InvalidRequest({
      field: "ca",
      detail: `\`ca\` must be PEM certificates, or "${systemStore}" for Node's trust store.`
    })
  )
