/**
 * `GET /learn`: the interactive Raft tutorial. It runs Holdfast's own Raft core and lock table in the browser, and
 * sends no requests.
 */
import { Effect, Layer } from "effect"
import { HttpRouter } from "effect/http"
import * as StaticAsset from "./StaticAsset.ts"
import { readLearn } from "./TutorialHtmlBuilder.ts"

export const route = { method: "GET", path: "/learn" } as const

const hashOf = (html: string, element: "script" | "style"): string => {
  const start = html.indexOf(">", html.indexOf(`<${element}`)) + 1
  const text = html.slice(start, html.indexOf(`</${element}>`, start))
  return StaticAsset.sourceOf(text)
}

/** The Content-Security-Policy directives: the page may use only its inline script and style, and no network. */
const policyFor = (html: string): ReadonlyArray<string> => [
  `script-src ${hashOf(html, "script")}`,
  `style-src ${hashOf(html, "style")}`,
  "img-src data:"
]

const page = Effect.map(Effect.promise(readLearn), (html) => StaticAsset.makePage(html, policyFor(html)))

export const layer = Layer.unwrap(
  Effect.map(
    Effect.cached(page),
    (cached) => HttpRouter.add(route.method, route.path, Effect.flatMap(cached, StaticAsset.respond))
  )
)
