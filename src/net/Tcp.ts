/**
 * Opens outgoing connections, for nodes and clients. A socket has an error listener from its creation, so no failure
 * can crash the process.
 *
 * The addresses of a host race each other, as in Happy Eyeballs (RFC 8305). The `autoSelectFamily` option of Node.js
 * closes an attempt when it starts the next one, so it never reaches a distant host whose last address is unusable.
 */
import { Effect } from "effect"
import { lookup } from "node:dns"
import { createConnection, isIP, type Socket, type TcpNetConnectOpts } from "node:net"
import { isWorkerd } from "./Runtime.ts"

/** A host and the IP addresses that its name resolves to, in order of preference. */
export interface Target {
  readonly host: string
  readonly port: number
  readonly addresses: ReadonlyArray<string>
}

/** How long an attempt runs before the next address is tried too. A peer's connect timeout allows several attempts. */
const attemptDelayMillis = 150

/** Returns a connected socket, which the caller must destroy. The caller also limits how long the dial may take. */
export const dial = ({ addresses, host, port }: Target): Effect.Effect<Socket, Error> =>
  Effect.callback((resume) =>
    Effect.sync(race(addresses, {
      open: (address) => createConnection({ host, port, noDelay: true, ...via(address) }),
      onConnect: (socket) => resume(Effect.succeed(socket)),
      onFailure: (error) => resume(Effect.fail(error))
    }))
  )

/** Like `dial`, but the socket closes with the scope. */
export const dialScoped = (to: Target) =>
  Effect.acquireRelease(dial(to), (socket) => Effect.sync(() => socket.destroy()), { interruptible: true })

/**
 * Socket options that connect a host name to one IP address. workerd resolves the name itself.
 *
 * `lookup` returns an IP address unchanged, in the next tick. After a synchronous callback, a failed `connect` would
 * destroy the socket while Node.js is still setting it up.
 */
export const via = (address: string): Pick<TcpNetConnectOpts, "autoSelectFamily" | "lookup"> =>
  isWorkerd ? {} : { autoSelectFamily: false, lookup: (_, options, done) => lookup(address, options, done) }

interface Race<S> {
  readonly open: (address: string) => S
  /** Called with the first socket that connects, before that socket emits another event. */
  readonly onConnect: (socket: S) => void
  /** Called if all addresses have failed. */
  readonly onFailure: (error: Error) => void
}

/** Connects to any of the addresses. Returns a function that destroys all sockets, including a connected one. */
export const race = <S extends Socket>(
  addresses: ReadonlyArray<string>,
  { onConnect, onFailure, open }: Race<S>
): () => void => {
  const untried = alternateFamilies(addresses)
  const sockets: Array<S> = []
  const errors: Array<Error> = []
  const stop = (winner?: S) => {
    for (const socket of sockets) {
      socket.off("connect", win).off("error", fail).off("timeout", startNext)
      if (socket !== winner) socket.destroy()
    }
  }
  function win(this: S) {
    stop(this)
    if (addresses.length > 1) this.setTimeout(0)
    onConnect(this)
  }
  const fail = (error: Error): void => {
    if (errors.push(error) < addresses.length) return startNext()
    // ECONNREFUSED comes from the host, whereas other errors may only mean that an IP version is unavailable.
    return onFailure(errors.find(isRefusal) ?? errors[0]!)
  }
  const startNext = (): void => {
    const address = untried.shift()
    if (address === undefined) return
    try {
      const socket = open(address)
      sockets.push(socket.on("error", ignoreError).once("error", fail).once("connect", win))
      // The socket's own timer also runs while an application's test has frozen the clock.
      if (untried.length > 0) socket.setTimeout(attemptDelayMillis, startNext)
    } catch (error) {
      fail(error as Error)
    }
  }
  startNext()
  return () => stop()
}

/** An error event without a listener would crash the process. */
export const ignoreError = (): void => {}

const isRefusal = (error: Error): boolean => "code" in error && error.code === "ECONNREFUSED"

/** Interleaves the IP versions, so that an unusable version delays the other by only one attempt. */
const alternateFamilies = (addresses: ReadonlyArray<string>): Array<string> => {
  if (addresses.length <= 2) return [...addresses]
  const preferred = addresses.filter((address) => isIP(address) === isIP(addresses[0]!))
  const others = addresses.filter((address) => !preferred.includes(address))
  return addresses.flatMap((_, at) => [preferred[at], others[at]].filter((address) => address !== undefined))
}
