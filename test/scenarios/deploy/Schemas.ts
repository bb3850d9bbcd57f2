/** Validates Kubernetes objects against their published schemas, and also rejects unknown fields. */

export interface Manifest {
  readonly apiVersion: string
  readonly kind: string
}

/** The package that has the schemas of this API. */
const schemasOf = (apiVersion: string) =>
  apiVersion.startsWith("monitoring.coreos.com/") ? "@kubernetes-models/prometheus-operator" : "kubernetes-models"

/**
 * Records which fields are read. Schemas allow unknown fields and Kubernetes drops them, so a misspelled field is
 * silently ignored. A validator reads every field that it knows, so an unread field is unknown.
 */
const observed = (value: unknown, path: string, unread: Set<string>): unknown => {
  if (typeof value !== "object" || value === null) return value
  const children = Object.entries(value).map(([key, child]) => {
    unread.add(`${path}/${key}`)
    return [key, observed(child, `${path}/${key}`, unread)] as const
  })
  const copy = Array.isArray(value) ? children.map(([, child]) => child) : Object.fromEntries(children)
  return new Proxy(copy, {
    get: (target, key, receiver) => {
      unread.delete(`${path}/${String(key)}`)
      return Reflect.get(target, key, receiver)
    }
  })
}

export const schemaErrors = async (manifest: Manifest): Promise<ReadonlyArray<string>> => {
  const { apiVersion, kind } = manifest
  const { [kind]: Model } = await import(`${schemasOf(apiVersion)}/${apiVersion}`)
  const unread = new Set<string>()
  try {
    Model.prototype.validate.call(observed(manifest, "", unread))
  } catch (error) {
    return [String(error)]
  }
  return [...unread].map((path) => `${path} is an unknown field`)
}
