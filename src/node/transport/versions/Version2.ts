/**
 * Version 2 of the protocol, which the first release speaks. `test/golden/` pins its bytes; all further changes belong
 * to the newest version.
 *
 * The first byte of messages says how they are encoded: 0 by their schemas, 1 as replication.
 */
import { Schema, Struct } from "effect"
import { RaftMessage } from "../../../raft/RaftMessage.ts"
import { PeerMessage } from "../../peers/PeerMessage.ts"
import { Hello, Refusal } from "../../Transport.ts"
import * as Replication from "./Replication.ts"
import { type BodyCodec, bodyCodec, type Version } from "./Version.ts"

const [bySchema, asReplication] = [0, 1]

const schemas = bodyCodec(Schema.Array(PeerMessage))

const messages: BodyCodec<ReadonlyArray<PeerMessage>> = {
  encode: (all) => {
    const size = Replication.sizeOf(all)
    const others = size === null ? schemas.encode(all) : nothing
    const bytes = new Uint8Array(1 + (size ?? others.length))
    bytes[0] = size === null ? bySchema : asReplication
    if (size === null) bytes.set(others, 1)
    else Replication.encode(all, bytes, 1)
    return bytes
  },
  decode: (body) => {
    if (body[0] === asReplication) return Replication.decode(body, 1)
    if (body[0] === bySchema) return schemas.decode(body.subarray(1))
    throw new Error("messages are written in no way that this version knows")
  }
}

const nothing = new Uint8Array(0)

const kinds: ReadonlySet<string> = new Set([...Object.keys(PeerMessage.cases), ...Object.keys(RaftMessage.cases)])

const helloCodec = bodyCodec(Schema.Struct(Struct.omit(Hello.fields, ["listed", "room", "processId", "redis", "etcd"])))

export const version2: Version = {
  hello: {
    encode: helloCodec.encode,
    decode: (body) => ({ ...helloCodec.decode(body), listed: null, room: 0, processId: "" })
  },
  refusal: bodyCodec(Refusal),
  messages,
  namesKeys: false,
  knows: (message) => kinds.has(message._tag === "Raft" ? message.message._tag : message._tag)
}
