/**
 * The orders in which a search can return locks.
 */
import { Schema } from "effect"

export const LockOrder = Schema.Literals(["name", "holder", "held", "waiting", "waited"])
export type LockOrder = typeof LockOrder.Type
