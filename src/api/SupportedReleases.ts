/**
 * Recognizes a node whose release is older than the oldest supported one. A client refuses such a node instead of
 * adapting its requests.
 */
import { earlierReleases, oldestSupportedRelease } from "../data/Releases.ts"
import { NodeTooOld } from "./Problems.ts"

const oldest = oldestSupportedRelease.name

/** Whether a `Holdfast-Api` header shows an unsupported release. A missing header does not: a proxy may drop it. */
export const isUnsupportedApi = (header: string | undefined): boolean => Number(header) < oldestSupportedRelease.httpApi

/** Whether the version in a node's status is that of an unsupported release. */
export const isUnsupportedVersion = (version: string): boolean =>
  version !== oldest && earlierReleases.some(({ name }) => name.split("+")[0] === version)

/** A short phrase, which is printed after the node's address. */
export const runsUnsupportedRelease = `runs a release before ${oldest}, the oldest that this client supports`

export const unsupportedNode = (node: string): NodeTooOld =>
  new NodeTooOld({ node, detail: `The node at ${node} ${runsUnsupportedRelease}. Upgrade the node.` })
