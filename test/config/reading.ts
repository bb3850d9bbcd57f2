/**
 * Loads a configuration for tests, from the profile of node1 and additional variables.
 */
import { Effect } from "effect"
import * as Source from "../../src/config/ConfigSource.ts"
import { profile } from "../../src/config/LocalNodeProfiles.ts"
import { NodeConfig } from "../../src/config/NodeConfig.ts"

export type Variables = Readonly<Record<string, string>>

export const loadNode1 = (variables: Variables = {}, flags: Variables = {}) =>
  NodeConfig.load([Source.flags(flags), Source.environment(variables), profile("node1")])

/** The configuration errors of node1 with these variables. */
export const errorsOf = (variables: Variables) => Effect.map(Effect.flip(loadNode1(variables)), ({ errors }) => errors)
