/**
 * Encodes and decodes the frames of `effect/rpc` for the RPC group and the serialization of a given release.
 */
import { Cause, Context, Effect, Exit, Layer, Schema } from "effect"
import { Rpc, RpcSchema, RpcSerialization } from "effect/rpc"

export interface RpcRequest {
  readonly tag: string
  readonly payload: unknown
}

/** The result of a call, or one chunk of a streaming response. */
export type RpcResponse =
  & { readonly tag: string }
  & ({ readonly value: unknown } | { readonly problem: unknown } | { readonly chunk: ReadonlyArray<unknown> })

export interface RpcProtocol {
  readonly calls: ReadonlyMap<string, unknown>
  readonly serialization: Layer.Layer<RpcSerialization.RpcSerialization>
  /** The bytes that the parser expects before the first frame. */
  readonly preamble: Uint8Array
}

export class RpcCodec {
  readonly #protocol: RpcProtocol
  readonly #serialization: RpcSerialization.RpcSerialization["Service"]

  constructor(protocol: RpcProtocol) {
    this.#protocol = protocol
    const context = Effect.runSync(Effect.scoped(Layer.build(protocol.serialization)))
    this.#serialization = Context.get(context, RpcSerialization.RpcSerialization)
  }

  readonly requests = {
    encode: ({ payload, tag }: RpcRequest): Uint8Array => {
      const encoded = this.#codec(this.#call(tag).payloadSchema).encode(payload)
      return this.#frame({ _tag: "Request", id: "7", tag, payload: encoded, headers: [] })
    },
    decode: (frame: Uint8Array): RpcRequest => {
      const { payload, tag } = this.#message(frame)
      return { tag: String(tag), payload: this.#codec(this.#call(String(tag)).payloadSchema).decode(payload) }
    }
  }

  readonly responses = {
    encode: (response: RpcResponse): Uint8Array => {
      if ("chunk" in response) {
        return this.#frame({ _tag: "Chunk", requestId: "7", values: this.#chunk(response.tag).encode(response.chunk) })
      }
      const exit = "value" in response ? Exit.succeed(response.value) : Exit.fail(response.problem)
      return this.#frame({ _tag: "Exit", requestId: "7", exit: this.#exit(response.tag).encode(exit) })
    },
    decode: (frame: Uint8Array, tag = ""): RpcResponse => {
      const { _tag, exit, values } = this.#message(frame)
      if (_tag === "Chunk") return { tag, chunk: this.#chunk(tag).decode(values) as ReadonlyArray<unknown> }
      const result = this.#exit(tag).decode(exit) as Exit.Exit<unknown, unknown>
      return Exit.isSuccess(result) ? { tag, value: result.value } : { tag, problem: Cause.squash(result.cause) }
    }
  }

  #call(tag: string): Rpc.AnyWithProps {
    const call = this.#protocol.calls.get(tag)
    if (call === undefined) throw new Error(`unknown RPC ${tag}`)
    return call as Rpc.AnyWithProps
  }

  #codec(schema: Schema.Top) {
    const codec = this.#serialization.codecFor(schema) as Schema.Codec<unknown, unknown>
    return { encode: Schema.encodeSync(codec), decode: Schema.decodeSync(codec) }
  }

  #exit(tag: string) {
    return this.#codec(Rpc.exitSchema(this.#call(tag)))
  }

  #chunk(tag: string) {
    const { successSchema } = this.#call(tag)
    if (!RpcSchema.isStreamSchema(successSchema)) throw new Error(`${tag} is not a streaming RPC`)
    return this.#codec(Schema.NonEmptyArray(successSchema.success))
  }

  #frame(message: object): Uint8Array {
    return this.#serialization.makeUnsafe().encode(message as never) as Uint8Array
  }

  #message(frame: Uint8Array): Record<string, unknown> {
    const [message, ...rest] = this.#serialization.makeUnsafe().decode(Buffer.concat([this.#protocol.preamble, frame]))
    if (message === undefined || rest.length > 0) throw new Error("expected exactly one RPC message")
    return { ...message }
  }
}
