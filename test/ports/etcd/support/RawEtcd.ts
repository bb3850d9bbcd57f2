/** Wraps `GrpcClient` for tests and benchmarks that are written as Effect programs. */
import { Effect } from "effect"
import type { Message } from "../../../../src/ports/etcd/grpc/Protobuf.ts"
import { GrpcClient, type Metadata } from "./GrpcClient.ts"

/** The connection ends with the scope. An interruption cancels a call. */
export const open = Effect.fnUntraced(function*(address: string, scheme: "http" | "https" = "http") {
  const client = yield* Effect.acquireRelease(
    Effect.sync(() => new GrpcClient(address, scheme)),
    (one) => Effect.sync(() => one.close())
  )
  yield* Effect.callback<void, Error>((resume) => {
    client.session.once("connect", () => resume(Effect.void)).once(
      "error",
      (error: Error) => resume(Effect.fail(error))
    )
  })
  const call = <Response, Request>(
    path: string,
    requestType: Message<unknown, Request>,
    request: NoInfer<Request>,
    responseType: Message<Response, never>,
    metadata: Metadata = {}
  ) => Effect.promise((signal) => client.call(path, requestType, request, responseType, metadata, signal))
  return { client, call }
})
