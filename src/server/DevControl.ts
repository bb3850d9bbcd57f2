/**
 * The control endpoint of the `holdfast dev` process that runs this node. Null for any other node.
 */
import { Context } from "effect"

export interface DevControl {
  /** A local `host:port`. */
  readonly address: string
  /** Authenticates the node to that process. */
  readonly token: string
}

export const DevControl = Context.Reference<DevControl | null>("server/dev/DevControl", { defaultValue: () => null })
