/**
 * The internal environment variables through which a node detects that `holdfast dev` started it.
 */
import type { DevControl } from "../../assembly/DevNode.ts"

const variable = "HOLDFAST_DEV_CONTROL"

export const environmentOf = (
  { address, token }: DevControl,
  nodes: number
): Readonly<Record<string, string>> => ({
  [variable]: `${address} ${token}`,
  // The launcher divides the machine's memory among the nodes.
  HOLDFAST_DEV_NODES: String(nodes)
})

/** Returns the address and token of the `holdfast dev` control server, or null if `dev` did not start this node. */
export const controlIn = (environment: Readonly<Record<string, string | undefined>>): DevControl | null => {
  const [address, token] = environment[variable]?.split(" ") ?? []
  return address === undefined || token === undefined ? null : { address, token }
}
