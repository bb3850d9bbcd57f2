/**
 * Whom a client trusts besides a node whose pin its key names: the authorities that its program names, or those in the
 * file that `HOLDFAST_CA_FILE` names. Where no pin tells the client whom to trust and nobody names authorities, those
 * count that Node trusts. The file is read for each connection, so that a program need not start anew for a new one.
 */
import { Config, Effect, Option } from "effect"
import { readFile } from "node:fs/promises"
import { InvalidRequest } from "../../api/Problems.ts"
import { pemOf } from "../../node/config/ConfigFile.ts"
import { CredentialsError } from "../ClientErrors.ts"
import type { Credentials } from "./Credentials.ts"

const variable = "HOLDFAST_CA_FILE"

/** What stands for the authorities that Node trusts. */
const nodes = "default"

/** The same proof for each way in which the other side may be trusted. `ca` is the option of the client. */
export const withTrustRoots = (
  proof: Credentials,
  ca?: string
): Effect.Effect<ReadonlyArray<Credentials>, CredentialsError> => {
  if (ca !== undefined) return Effect.succeed(ways(proof, ca === nodes ? {} : { ca }))
  const path = Effect.orElseSucceed(Config.option(Config.String(variable)), Option.none)
  return Effect.flatMap(path, (found) => {
    const name = Option.getOrElse(found, () => "")
    if (name === "") return Effect.succeed([proof])
    const read = Effect.map(textOf(name), (text) => ways(proof, { ca: text }))
    // With a pin the file is not needed, unless a proxy ends TLS.
    return proof.pin === null
      ? read
      : read.pipe(Effect.catch(({ message }) => Effect.succeed([{ ...proof, besides: message }])))
  })
}

const ways = (proof: Credentials, authorities: { readonly ca?: string }): ReadonlyArray<Credentials> => {
  const byAuthority = { ...proof, pin: null, ...authorities }
  return proof.pin === null ? [byAuthority] : [proof, byAuthority]
}

const textOf = (path: string): Effect.Effect<string, CredentialsError> =>
  Effect.tryPromise({
    try: () => readFile(path).then(pemOf),
    catch: (thrown) =>
      new CredentialsError(`${variable} cannot be read: ${thrown instanceof Error ? thrown.message : "no error"}`)
  }).pipe(
    // Without one, TLS would trust all authorities that Node trusts.
    Effect.filterOrFail(hasCertificate, () =>
      new CredentialsError(`${variable} names a file without a certificate in PEM`))
  )

const hasCertificate = (text: unknown): boolean =>
  typeof text === "string" && /-----BEGIN (TRUSTED )?CERTIFICATE-----/.test(text)

/** Fails at once if the option names no authority. */
export const checkCa = (ca: string | undefined): Effect.Effect<void, InvalidRequest> =>
  ca === undefined || ca === nodes || hasCertificate(ca) ? Effect.void : Effect.fail(
    new InvalidRequest({
      field: "ca",
      detail: `\`ca\` must be the text of certificates in PEM, or "${nodes}" for those that Node trusts.`
    })
  )
