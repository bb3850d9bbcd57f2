/**
 * The smallest clients that take a lock over plain HTTP, the streaming API and the etcd protocol. They exist to measure
 * the node, so they never fail over, and renew only on request.
 */
import { WebSocket } from "@effect/platform-node/NodeWS"
import assert from "node:assert"
import { once } from "node:events"
import { Agent, request } from "node:http"
import { connect } from "node:http2"
import { buffer, json } from "node:stream/consumers"
import { framed, headerBytes } from "../../../../src/ports/etcd/grpc/Call.ts"
import { queueKey } from "../../../../src/ports/etcd/LeaseIds.ts"
import * as Messages from "../../../../src/ports/etcd/Messages.ts"

export interface Client {
  readonly acquire: (
    name: string,
    options: { readonly ttl: number }
  ) => Promise<{ readonly release: () => Promise<unknown> }>
}

type Body = Readonly<Record<string, unknown>>

/** The two requests of the manual's `curl` example. */
const http = (address: string): Promise<Client> => {
  const options = {
    method: "POST",
    agent: new Agent({ keepAlive: true }),
    headers: { "content-type": "application/json" }
  }
  const post = async (path: string, body: Body) => {
    const [response] = await once(request(`http://${address}${path}`, options).end(JSON.stringify(body)), "response")
    assert.equal(response.statusCode, 200)
    return await json(response) as Body
  }
  return Promise.resolve({
    acquire: async (name, { ttl }) => {
      const path = `/v1/locks/${encodeURIComponent(name)}`
      const { session, token } = await post(`${path}/acquire`, { ttlMs: ttl })
      return { release: () => post(`${path}/release`, { session, token }) }
    }
  })
}

const openSocket = async (address: string): Promise<WebSocket> => {
  const socket = new WebSocket(`ws://${address}/v1/stream`)
  await once(socket, "message")
  return socket
}

export const connectAndClose = async (address: string): Promise<void> => {
  const socket = await openSocket(address)
  socket.close()
  await once(socket, "close")
}

const streaming = async (address: string): Promise<Client & { readonly renew: () => Promise<unknown> }> => {
  const socket = await openSocket(address)
  const call = async (body: Body): Promise<Body> => {
    socket.send(JSON.stringify([{ id: 1, ...body }]))
    const [response] = JSON.parse(String((await once(socket, "message"))[0]))
    assert(response.status < 300, JSON.stringify(response))
    return response
  }
  const { session } = await call({ op: "open", ttlMs: 300_000 })
  let seq = 0
  return {
    renew: () => call({ op: "renew", session }),
    acquire: async (name) => {
      const { token } = await call({ op: "acquire", session, name, waitMs: 60_000, seqDone: seq, seq: ++seq })
      return { release: () => call({ op: "release", session, name, token, seqDone: seq, seq: ++seq }) }
    }
  }
}

/** The requests of `concurrency.Mutex` for a free lock. */
const etcd = async (address: string): Promise<Client> => {
  const {
    compareTargets,
    DeleteRangeRequest,
    LeaseGrantRequest,
    LeaseGrantResponse,
    sortOrders,
    sortTargets,
    TxnRequest
  } = Messages
  const session = connect(`http://${address}`)
  const call = async (method: string, message: Buffer) => {
    const headers = { ":method": "POST", ":path": `/etcdserverpb.${method}`, "content-type": "application/grpc" }
    const response = await buffer(session.request(headers).end(framed(message)))
    assert(response.length > headerBytes, `${method} failed`)
    return response.subarray(headerBytes)
  }
  const lease = LeaseGrantResponse.decode(await call("Lease/LeaseGrant", LeaseGrantRequest.encode({ ttl: 300 }))).id
  return {
    acquire: async (name) => {
      const key = queueKey(name, lease)
      const queue = { key: Buffer.from(`${name}/`), rangeEnd: Buffer.from(`${name}0`) }
      const first = { range: { ...queue, limit: 1, sortTarget: sortTargets.create, sortOrder: sortOrders.ascend } }
      const compare = [{ key, target: compareTargets.create }]
      await call(
        "KV/Txn",
        TxnRequest.encode({ compare, success: [{ put: { key, lease } }, first], failure: [{ range: { key } }, first] })
      )
      return { release: () => call("KV/DeleteRange", DeleteRangeRequest.encode({ key })) }
    }
  }
}

export const minimalClients = { http, streaming, etcd }
