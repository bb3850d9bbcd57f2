/**
 * Serves the dashboard at `/`, the API reference at `/docs`, and their static assets. Nothing is loaded from other
 * servers.
 *
 * The assets are read once, on the first request, and no other file is ever served.
 */
import { Effect, Layer } from "effect"
import { HttpRouter, HttpServerRespondable } from "effect/http"
import { NotFound } from "../../api/Problems.ts"
import { DevControl } from "../../server/DevControlEndpoint.ts"
import { type DashboardFiles, readFiles } from "./DashboardFiles.ts"
import * as StaticAsset from "./StaticAsset.ts"

export const routes = [
  { method: "GET", path: "/" },
  { method: "GET", path: "/ui/:file" },
  { method: "GET", path: "/ui/vendor/:file" },
  { method: "GET", path: "/favicon.ico" },
  { method: "GET", path: "/docs" }
] as const

/** The URL paths of the third-party libraries, by import specifier. */
const libraries: Readonly<Record<string, string>> = {
  "preact": "ui/vendor/preact.js",
  "preact/hooks": "ui/vendor/hooks.js",
  "htm": "ui/vendor/htm.js",
  "htm/preact": "ui/vendor/htm-preact.js",
  "uplot": "ui/vendor/uplot.js"
}

/** The dashboard's static assets by URL path. Paths are relative, because a proxy may add a path prefix. */
type Assets = ReadonlyMap<string, StaticAsset.StaticAsset>

const assetsOf = ({ libraries, own }: DashboardFiles): Assets => {
  const under = (folder: string, files: Readonly<Record<string, string>>) =>
    Object.entries(files).map(([name, text]) =>
      [`${folder}/${name}`, StaticAsset.make(name.slice(name.lastIndexOf(".") + 1), text)] as const
    )
  return new Map([...under("ui", own), ...under("ui/vendor", libraries)])
}

/** Returns an asset's URL with its content hash, which browsers may cache forever. */
const hashedUrl = (assets: Assets, path: string): string => `${path}?${assets.get(path)!.hash}`

/** Builds the import map, which resolves the plain module names in the scripts to their content-hashed URLs. */
const importMapOf = (assets: Assets): string => {
  const own = [...assets.keys()].filter((path) => path.endsWith(".js")).map((path) => [`./${path}`, path] as const)
  const imports = [...Object.entries(libraries), ...own].map(([name, path]) => [name, `./${hashedUrl(assets, path)}`])
  return JSON.stringify({ imports: Object.fromEntries(imports) })
}

/** A script and its transitive imports, so that the browser can preload them in parallel. */
const moduleGraph = (assets: Assets, script: string): ReadonlyArray<string> => {
  const found = new Set([script])
  // The iteration also visits the paths that it adds.
  for (const path of found) {
    for (const [, name = ""] of assets.get(path)!.text.matchAll(/\bfrom ?"(.+?)"/g)) {
      const imported = libraries[name] ?? name.replace("./", "ui/")
      if (assets.has(imported)) found.add(imported)
    }
  }
  return [...found]
}

/** The Content-Security-Policy directives: run only this node's files and the import map, and connect only to it. */
const policyFor = (importMap: string): ReadonlyArray<string> => [
  `script-src 'self' ${StaticAsset.sourceOf(importMap)}`,
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'"
]

const siteOf = (files: DashboardFiles, isDev: boolean) => {
  const assets = assetsOf(files)
  const importMap = importMapOf(assets)
  const page = (title: string, script: string) => {
    const preloads = moduleGraph(assets, `ui/${script}`).map((path) => `<link rel="modulepreload" href="${path}">`)
    const placeholders: Readonly<Record<string, string>> = {
      IMPORT_MAP: importMap,
      IS_DEV: String(isDev),
      PAGE_TITLE: title,
      PAGE_SCRIPT: script
    }
    const html = files.page
      .replace("</script>", `$&\n${preloads.join("\n")}`)
      .replace(/IMPORT_MAP|IS_DEV|PAGE_TITLE|PAGE_SCRIPT/g, (name) => placeholders[name]!)
      .replace(/(?<=(?:href|src)=")ui\/[^"]+/g, (path) => hashedUrl(assets, path))
    return StaticAsset.makePage(html, policyFor(importMap))
  }
  return { assets, dashboard: page("Holdfast", "main.js"), reference: page("Holdfast HTTP API", "docs.js") }
}

export const layer = Layer.unwrap(Effect.gen(function*() {
  const isDev = (yield* DevControl) !== null
  // Uninterruptible, so that a browser that disconnects does not leave an interruption in the cache.
  const site = Effect.uninterruptible(
    yield* Effect.cached(Effect.map(Effect.promise(readFiles), (files) => siteOf(files, isDev)))
  )
  const serve = (select: (from: ReturnType<typeof siteOf>) => StaticAsset.StaticAsset | undefined) =>
    Effect.flatMap(
      Effect.map(site, select),
      (file) => file === undefined ? HttpServerRespondable.toResponse(new NotFound()) : StaticAsset.respond(file)
    )
  const serveFolder = (folder: string) =>
    Effect.flatMap(HttpRouter.params, ({ file = "" }) => serve(({ assets }) => assets.get(`${folder}/${file}`)))
  return Layer.mergeAll(
    HttpRouter.add("GET", routes[0].path, serve(({ dashboard }) => dashboard)),
    HttpRouter.add("GET", routes[1].path, serveFolder("ui")),
    HttpRouter.add("GET", routes[2].path, serveFolder("ui/vendor")),
    // Browsers request this path by default if a page declares no icon.
    HttpRouter.add("GET", routes[3].path, serve(({ assets }) => assets.get("ui/icon.svg"))),
    HttpRouter.add("GET", routes[4].path, serve(({ reference }) => reference))
  )
}))
