/** The node of one test. No test shares its node, because each causes an outage. */
import { Context, Effect, Layer } from "effect"
import { LockClient } from "../../../src/client/LockClient.ts"
import type { TestNode } from "../../support/TestNode.ts"
import { oneNode, whileDown } from "../Clusters.ts"

export class Node extends Context.Service<Node, TestNode>()("test/recipes/Node") {
  /** Provides the node and a client. */
  static readonly layerOf = (node: TestNode, options: { readonly key?: string } = {}) =>
    Layer.merge(Layer.succeed(Node, node), LockClient.layerRpc({ nodes: [`127.0.0.1:${node.rpcPort}`], ...options }))

  /** A node that needs no access key. */
  static readonly layer = Layer.unwrap(Effect.map(oneNode("current"), ({ nodes: [node] }) => Node.layerOf(node)))
}

export const duringOutage = <A, E, R>(effect: Effect.Effect<A, E, R>) => Node.use((node) => whileDown(node, effect))
