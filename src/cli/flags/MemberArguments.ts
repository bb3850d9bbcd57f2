/**
 * The name of a node and an address, as arguments and flags, with an error message for mistyped ones.
 */
import { Option, Schema } from "effect"
import { Argument, Flag } from "effect/cli"
import { parseAddress } from "../../api/Address.ts"
import { NodeId } from "../../api/Fields.ts"

const decodeNode = Schema.decodeUnknownOption(NodeId)
const nodeWords = () => "1 to 64 letters, digits, dots, dashes or underscores, the first a letter or digit"

/** `--peers` takes both in one word. */
const twoWords = (text: string): string => {
  const [, node, address] = /^([^@]+)@(.+)$/.exec(text) ?? []
  return node === undefined ? nodeWords() : `the name and the address as two words: ${node} ${address}`
}

const isAddress = (text: string): boolean => Option.isSome(parseAddress(text))
const addressWords = () => "host:port, and [host]:port for IPv6"

export const nodeArgument = Argument.String("node").pipe(Argument.filterMap(decodeNode, nodeWords))

/** With an address as the next argument. */
export const newNodeArgument = Argument.String("node").pipe(Argument.filterMap(decodeNode, twoWords))

export const addressArgument = Argument.String("host:port").pipe(Argument.filter(isAddress, addressWords))

export const nodeFlag = Flag.String("node-id").pipe(Flag.filterMap(decodeNode, nodeWords), Flag.withMetavar("node"))

export const addressFlag = Flag.String("raft").pipe(
  Flag.filter(isAddress, addressWords),
  Flag.withMetavar("host:port")
)
