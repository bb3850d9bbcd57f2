/**
 * Arguments and flags for a cluster member's node ID and Raft address.
 */
import { Option, Schema } from "effect"
import { Argument, Flag } from "effect/cli"
import { parseAddress } from "../../api/Address.ts"
import { NodeId } from "../../api/FieldSchemas.ts"

const decodeNode = Schema.decodeUnknownOption(NodeId)
const expectedNode = () => "1 to 64 letters, digits, dots, dashes or underscores, starting with a letter or digit"

/** Builds the error for an invalid node ID. For `node@address`, the `--peers` syntax, it suggests the correct form. */
const expectedNewNode = (text: string): string => {
  const [, node, address] = /^([^@]+)@(.+)$/.exec(text) ?? []
  return node === undefined ? expectedNode() : `the node ID and the address as two arguments: ${node} ${address}`
}

const isAddress = (text: string): boolean => Option.isSome(parseAddress(text))
const expectedAddress = () => "host:port, or [host]:port for IPv6"

export const nodeArgument = Argument.String("node").pipe(Argument.filterMap(decodeNode, expectedNode))

/** The node ID argument of `members add`, which is followed by an address argument. */
export const newNodeArgument = Argument.String("node").pipe(Argument.filterMap(decodeNode, expectedNewNode))

export const addressArgument = Argument.String("host:port").pipe(Argument.filter(isAddress, expectedAddress))

export const nodeFlag = Flag.String("node-id").pipe(Flag.filterMap(decodeNode, expectedNode), Flag.withMetavar("node"))

export const addressFlag = Flag.String("raft").pipe(
  Flag.filter(isAddress, expectedAddress),
  Flag.withMetavar("host:port")
)
