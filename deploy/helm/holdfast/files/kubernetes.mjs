/** The API server, as the pod's service account. Paths are relative to the pod's namespace. */
import { readFileSync } from "node:fs"

const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env

const credential = (name) => readFileSync(`/var/run/secrets/kubernetes.io/serviceaccount/${name}`, "utf8")

const request = async (method, path, { api = "api/v1", body, type = "application/json" } = {}) => {
  const server = `https://${host.includes(":") ? `[${host}]` : host}:${port}`
  const headers = { authorization: `Bearer ${credential("token")}`, "content-type": type }
  const url = `${server}/${api}/namespaces/${credential("namespace")}/${path}`
  const response = await fetch(url, { method, headers, body: JSON.stringify(body) })
  if (response.ok) return response.json()
  if (method === "GET" && response.status === 404) return null
  throw new Error(`${path}: ${response.status} ${await response.text()}`)
}

/** Returns null if the object does not exist. */
export const get = (path) => request("GET", path)

export const patch = (path, body, api) => request("PATCH", path, { api, body, type: "application/merge-patch+json" })

/**
 * Creates or updates a ConfigMap that outlives the release. It has no label, so that Argo CD does not prune it. Unlike
 * a POST, a server-side apply can be authorized for a single name.
 */
export const record = (name, data) =>
  request("PATCH", `configmaps/${name}?fieldManager=holdfast&force=true`, {
    body: { apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data },
    type: "application/apply-patch+yaml"
  })
