/** Local registries for the rehearsal. The OCI registry is real, and the others store uploads without validation. */
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { createServer } from "node:http"
import { join } from "node:path"
import { buffer, text } from "node:stream/consumers"
import { freePorts } from "../../support/FreePorts.ts"
import { listen } from "../../support/Listener.ts"
import { serve } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"

/** Returns the registry's URL. The document that `npm publish` sends also serves as the package's metadata. */
export const npm = Effect.gen(function*() {
  const files = new Map<string, string | Buffer>()
  const { port } = yield* listen(createServer(async (request, response) => {
    const path = request.url!
    if (request.method !== "PUT") return response.writeHead(files.has(path) ? 200 : 404).end(files.get(path))
    const { _attachments: tarballs, ...metadata } = JSON.parse(await text(request))
    files.set(path, JSON.stringify(metadata))
    for (const [name, { data }] of Object.entries<{ readonly data: string }>(tarballs)) {
      files.set(`${path}/-/${name}`, Buffer.from(data, "base64"))
    }
    return response.end("{}")
  }))
  return `http://127.0.0.1:${port}`
})

/** Saves the file of each form that is posted with this `Authorization` header, as to PyPI or Central. */
export const formUploads = Effect.fnUntraced(function*(field: string, authorization: string) {
  const directory = yield* tempDir
  const { port } = yield* listen(createServer(async (request, response) => {
    const headers = { "content-type": request.headers["content-type"]! }
    const file = (await new Response(await buffer(request), { headers }).formData()).get(field)
    if (request.headers.authorization !== authorization) return response.writeHead(401).end()
    if (!(file instanceof File)) return response.writeHead(400).end()
    writeFileSync(join(directory, file.name), await file.bytes())
    return response.end()
  }))
  return { url: `http://127.0.0.1:${port}`, directory }
})

/** Returns the registry's host and port. */
export const oci = Effect.gen(function*() {
  const directory = yield* tempDir
  const [port] = yield* freePorts(1)
  const [addr, file] = [`127.0.0.1:${port}`, join(directory, "config.yml")]
  const storage = { filesystem: { rootdirectory: directory } }
  writeFileSync(file, JSON.stringify({ version: "0.1", http: { addr }, storage }))
  yield* serve(
    "docker-registry",
    ["serve", file],
    Effect.tryPromise(async () => (await fetch(`http://${addr}/v2/`)).ok)
  )
  return addr
})
