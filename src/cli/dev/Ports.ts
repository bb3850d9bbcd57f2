/** Finds out which ports are free, by briefly listening on them. */
import { Effect } from "effect"
import { type AddressInfo, createServer, type Server } from "node:net"
import { DevFailed } from "./DevFailed.ts"

/** Listens until the scope closes. Fails with the reason. */
const listen = (host: string, port: number) =>
  Effect.acquireRelease(
    Effect.callback<Server, string>((resume) => {
      const server = createServer()
      server.once(
        "error",
        (error: NodeJS.ErrnoException) => resume(Effect.fail(error.code === "EADDRINUSE" ? "in use" : error.message))
      )
      server.listen({ host, port, exclusive: true }, () => resume(Effect.succeed(server)))
    }),
    (server) => Effect.callback((resume) => void server.close(() => resume(Effect.void)))
  )

/** Returns why a port cannot be used, or null if it is free. */
export const listenError = (host: string, port: number): Effect.Effect<string | null> =>
  Effect.match(Effect.scoped(listen(host, port)), { onSuccess: () => null, onFailure: (reason) => reason })

/** Returns distinct ports that the system has chosen. */
export const freePorts = (host: string, count: number): Effect.Effect<Array<number>, DevFailed> =>
  Effect.replicateEffect(Effect.map(listen(host, 0), (server) => (server.address() as AddressInfo).port), count).pipe(
    Effect.scoped,
    Effect.mapError((reason) => new DevFailed({ message: `cannot find a free port on ${host}: ${reason}` }))
  )
