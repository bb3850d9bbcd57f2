/** Derives the names under which a release is published from the address of its repository. */

export interface Coordinates {
  readonly version: string
  /** The repository's web address, without `.git`. */
  readonly url: string
  /** The base URL of the release's files. */
  readonly files: string
  readonly goModule: string
  readonly mavenGroup: string
  /** Without a tag. */
  readonly image: string
  /** The OCI repository to which Helm appends the chart's name. */
  readonly charts: string
}

const addressPattern = /^https:\/\/([a-z\d-]+(?:\.[a-z\d-]+)+)\/(\w[\w.-]*)\/(\w[\w.-]*?)(?:\.git)?\/?$/

/** Returns null unless the address has the form `https://HOST/OWNER/NAME`. */
export const coordinatesOf = (address: string, version: string): Coordinates | null => {
  const [, host, owner, name] = addressPattern.exec(address) ?? []
  if (host === undefined) return null
  const isGitHub = host === "github.com"
  const path = `${host}/${owner}/${name}`
  const registry = `${isGitHub ? "ghcr.io" : host}/${owner}`
  return {
    version,
    url: `https://${path}`,
    files: `https://${path}/blob/v${version}`,
    // With the suffix, Go needs no `go-import` metadata from the host.
    goModule: `${path}${isGitHub ? "" : ".git"}/clients/go`,
    // Central grants `io.github.OWNER` to a GitHub account, and a reversed domain to the domain's owner.
    mavenGroup: `${isGitHub ? "io.github" : host.split(".").toReversed().join(".")}.${owner}`.toLowerCase(),
    image: `${registry}/${name}`.toLowerCase(),
    charts: `oci://${registry}/charts`.toLowerCase()
  }
}
