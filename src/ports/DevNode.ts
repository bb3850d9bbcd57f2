/**
 * A node as `holdfast dev` runs it. It differs from production in two ways: its links can be cut, and its dashboard
 * can control the `holdfast dev` process.
 */
import { Layer } from "effect"
import { DevControl } from "../server/DevControl.ts"
import { LinkCuts, makeLinkCuts } from "../transport/LinkCuts.ts"
import { SingleNode } from "./SingleNode.ts"

const layer = (control: DevControl) =>
  SingleNode.layer.pipe(
    Layer.provide([Layer.succeed(DevControl, control), Layer.sync(LinkCuts, makeLinkCuts)])
  )

export type { DevControl }

export const DevNode = { layer }
