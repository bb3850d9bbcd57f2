/**
 * The control endpoint of the `holdfast dev` process that started this node. Null if the node was started another way.
 */
import { Context } from "effect"

export interface DevControl {
  /** The loopback `host:port` of the control endpoint. */
  readonly address: string
  /** The token that authenticates the node to the `holdfast dev` process. */
  readonly token: string
}

export const DevControl = Context.Reference<DevControl | null>("server/dev/DevControl", { defaultValue: () => null })
