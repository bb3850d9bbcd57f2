/**
 * The settings for workload identity: which issuers a node trusts, and what it requires of their tokens.
 */
import type { Values } from "./Settings.ts"

/** The issuer of the Kubernetes cluster that the node runs in, whatever URL its tokens name. */
const kubernetes = "kubernetes"

const podCredentialsDir = "/var/run/secrets/kubernetes.io/serviceaccount"

export type Issuer =
  | { readonly _tag: "Kubernetes"; readonly name: string; readonly apiUrl: string; readonly credentialsDir: string }
  /** `name` is the issuer's URL. Without `keysUrl`, the node finds the keys by OIDC discovery. */
  | {
    readonly _tag: "Oidc"
    readonly name: string
    readonly keysUrl: string | null
    readonly caFile: string | null
    /** Whether `caFile` adds to the default CAs. With several issuers, the file may be meant for only one of them. */
    readonly trustsDefaultCas: boolean
  }

export interface IdentitySettings {
  readonly issuers: ReadonlyArray<Issuer>
  readonly audiences: ReadonlyArray<string>
  readonly algorithms: ReadonlyArray<string>
  readonly keysAgeMillisMax: number
}

/** HMAC is excluded: a published key would suffice to sign tokens. */
export const asymmetricAlgorithms = "RS256 RS384 RS512 PS256 PS384 PS512 ES256 ES384 ES512 EdDSA".split(" ")

export const isHttpsUrl = (text: string): boolean =>
  /^https:\/\/[^\s/@?#]+(\/[^\s#]*)?$/.test(text) && URL.canParse(text)

/** Splits `ISSUER_URL=JWKS_URL`. */
const urlsIn = (text: string): ReadonlyArray<string> => text.trim().split(/=(?=https?:)/)

export const isIssuer = (text: string): boolean =>
  text.trim() === kubernetes || (urlsIn(text).length <= 2 && urlsIn(text).every(isHttpsUrl))

export const identityOf = (issuers: ReadonlyArray<string>, values: Values): IdentitySettings => ({
  issuers: issuers.map((text): Issuer => {
    const [name = "", keysUrl = null] = urlsIn(text)
    return name === kubernetes
      ? {
        _tag: "Kubernetes",
        name,
        apiUrl: values.kubernetesApiUrl,
        credentialsDir: values.kubernetesCredentialsDir ?? podCredentialsDir
      }
      : {
        _tag: "Oidc",
        name,
        keysUrl,
        caFile: values.oidcCaFile,
        trustsDefaultCas: issuers.filter((issuer) => issuer.trim() !== kubernetes).length > 1
      }
  }),
  audiences: values.oidcAudiences?.map((audience) => audience.trim()) ?? ["holdfast"],
  algorithms: values.oidcAlgorithms?.map((algorithm) => algorithm.trim()) ?? ["RS256", "ES256"],
  keysAgeMillisMax: values.oidcKeysAgeMillisMax
})
