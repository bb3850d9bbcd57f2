/**
 * The node's request limits, from which the API's schemas, documentation and error messages are built.
 */
import { Context, Layer } from "effect"
import * as Data from "../lock/Limits.ts"

export type Limits = Data.Limits

export const defaults = Data.defaultLimits

export const Limits = Context.Service<Limits>("api/Limits")

/** The default limits, for a node that has no configuration, such as the in-memory node of `holdfast/testing`. */
export const layerDefaultLimits = Layer.succeed(Limits, defaults)
