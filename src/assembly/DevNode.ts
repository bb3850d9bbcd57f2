/**
 * Assembles a node for `holdfast dev`. Unlike in production, its peer connections can be cut, and its dashboard can
 * control the `holdfast dev` process.
 */
import { Layer } from "effect"
import { DevControl } from "../server/DevControlEndpoint.ts"
import { makeLinkCuts, SimulatedPartitions } from "../transport/SimulatedPartitions.ts"
import { ProductionNode } from "./ProductionNode.ts"

const layer = (control: DevControl) =>
  ProductionNode.layer.pipe(
    Layer.provide([Layer.succeed(DevControl, control), Layer.sync(SimulatedPartitions, makeLinkCuts)])
  )

export type { DevControl }

export const DevNode = { layer }
