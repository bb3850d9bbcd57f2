/**
 * The node's request limits. The API's schemas, description and error messages are built from them.
 */
import { Context, Layer } from "effect"
import * as Data from "../lock/Limits.ts"

export type Limits = Data.Limits

export const defaults = Data.defaultLimits

export const Limits = Context.Service<Limits>("api/Limits")

/** For a node without settings, such as the in-memory node of `holdfast/testing`. */
export const layerDefaultLimits = Layer.succeed(Limits, defaults)
