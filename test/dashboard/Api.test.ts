/** How the dashboard's HTTP client reports error responses. */
import { assert, describe, it, vi } from "@effect/vitest"
import { HttpError, queries } from "../../src/dashboard/Api.ts"

const errorFor = async (response: Response): Promise<unknown> => {
  vi.stubGlobal("fetch", () => Promise.resolve(response))
  try {
    return await queries.overview.load().catch((error: unknown) => error)
  } finally {
    vi.unstubAllGlobals()
  }
}

describe("The dashboard's HTTP client", () => {
  it("the dashboard's client reports the detail of a problem response", async () => {
    const error = await errorFor(Response.json({ detail: "No leader." }, { status: 503 }))
    assert.deepStrictEqual([error instanceof HttpError, String(error)], [true, "Error: No leader."])
  })

  it("the dashboard's client reports the status code if a proxy responds with an HTML error page", async () => {
    const page = "<html><h1>502 Bad Gateway</h1></html>"
    const error = await errorFor(new Response(page, { status: 502, headers: { "content-type": "text/html" } }))
    assert.deepStrictEqual([error instanceof HttpError, String(error)], [true, "Error: HTTP 502"])
  })
})
