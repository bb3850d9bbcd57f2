/**
 * The structure of a chapter: an initial scenario and a few steps, which the user performs or watches with `showMe`.
 * A step completes only when the cluster's state shows everything that its explanation describes.
 */
import type { Scenario } from "../Permalink.ts"
import type { UserAction } from "../UserActions.ts"
import type { Node, World } from "../World.ts"
import type { Rule } from "./RaftRuleReferences.ts"

export interface Step {
  readonly prompt: string
  /** Whether this step restarts from the chapter's initial scenario. */
  readonly isFromStart?: boolean
  readonly showMe: (world: World) => ReadonlyArray<UserAction>
  readonly isDone: (world: World) => boolean
  /** Time stands still in such a state, because the cluster would otherwise move on before the user has acted. */
  readonly awaitsUser?: (world: World) => boolean
  /** The text that is shown once the step is complete. */
  readonly explanation: string
}

/** What the diagram shows. Each scene adds to the previous one. */
export type Scene = "nodes" | "logs" | "clients" | "storage"

export interface Chapter {
  readonly id: string
  readonly scene: Scene
  readonly title: string
  readonly intro: string
  readonly initial: Scenario
  readonly steps: ReadonlyArray<Step>
  readonly rules: ReadonlyArray<Rule>
}

/** The action list of a step in which the user only waits. */
export const noActions = (): ReadonlyArray<UserAction> => []

export const first = (nodes: ReadonlyArray<Node>, verb: string, count = 1): ReadonlyArray<UserAction> =>
  nodes.slice(0, Math.max(0, count)).map(({ id }) => [verb, id])

/** The starting point of most chapters: node5 has just been elected leader of term 1. */
export const elected: Scenario = { seed: 1, time: 330, script: [] }
