/**
 * The entry point of the dashboard: its layout and routes. It loads files only from the serving node, and requests only
 * what the user has permission to see.
 *
 * Throughout the dashboard, HTML elements are written as `html` templates and components are created with `h`, because
 * TypeScript cannot check props inside a template.
 */
import { html } from "htm/preact"
import { type ComponentChildren, h, render } from "preact"
import { useEffect, useErrorBoundary, useMemo } from "preact/hooks"
import { errorMessage } from "./Api.ts"
import { ClientsPage } from "./ClientsPage.ts"
import { ClusterPage } from "./ClusterPage.ts"
import { MembersContext, useClusterState } from "./ClusterState.ts"
import { overviewFreshnessOf } from "./Freshness.ts"
import { StatusLine } from "./HealthBanner.ts"
import { LockListPage } from "./LockListPage.ts"
import { LockPage } from "./LockPage.ts"
import { AccountMenu, type Identity, LoginPage, UnidentifiedPage, useIdentity } from "./Login.ts"
import { parsePermissions, PermissionsContext, usePermissions } from "./Permissions.ts"
import { lockNameIn, type Route, useRoute } from "./Router.ts"
import { SessionsPage } from "./SessionsPage.ts"
import { button, errorAlert } from "./SharedComponents.ts"

interface Props {
  readonly route: Route
  readonly identity: Identity
}

const App = () => {
  const props = { route: useRoute(), identity: useIdentity() }
  const { user } = props.identity
  const granted = user?.may ?? []
  const permissions = useMemo(() => parsePermissions(granted), [granted.join()])
  const isLoggingIn = user === null || props.route.path === "/login"
  const content = user && !isLoggingIn
    ? h(Pages, { key: user.account, ...props })
    : h(Layout, props, h(isLoggingIn ? LoginPage : UnidentifiedPage, props.identity))
  return h(PermissionsContext.Provider, { value: permissions }, content)
}

/** Replaces a page that fails to render with the error, until the user goes to another page. */
const ErrorBoundary = ({ children, path }: { readonly path: string; readonly children?: ComponentChildren }) => {
  const [error, reset] = useErrorBoundary((error) => reportError(error))
  useEffect(reset, [path])
  return error === undefined ? children : html`<section class="card"><h1>This page cannot be shown</h1>
    ${errorAlert(errorMessage(error))}<p>${button("Reload", () => location.reload())}</p></section>`
}

const Layout = (
  { children, identity, route, servedBy, status }: Props & {
    readonly servedBy?: string | undefined
    readonly status?: ComponentChildren
    readonly children?: ComponentChildren
  }
) => {
  const permissions = usePermissions()
  const canSee = permissions.has("see")
  const link = (path: string, name: string) => {
    const isCurrent = route.path === path || path !== "/" && route.path.startsWith(`${path}/`)
    return html`<a href=${`#${path}`} aria-current=${isCurrent ? "page" : undefined}>${name}</a>`
  }
  return html`
    <header>
      <a class="home" href="#/">Holdfast</a>
      <nav aria-label="Pages">
        ${canSee && link("/", "Cluster")}
        ${permissions.prefixes.length > 0 && link("/locks", "Locks")}
        ${canSee && link("/sessions", "Sessions")}
        ${canSee && link("/clients", "Clients")}
      </nav>
      ${status}${h(AccountMenu, identity)}
    </header>
    <main>${h(ErrorBoundary, { path: route.path }, children)}</main>
    <footer>
      ${servedBy && `Served by ${servedBy}. `}
      <a href="learn">Learn Raft</a> · <a href="docs">HTTP API</a>${canSee && html` · <a href="metrics">Metrics</a>`}
    </footer>`
}

const Pages = (props: Props) => {
  const { identity, route } = props
  const canSee = usePermissions().has("see")
  const cluster = useClusterState(canSee)
  const nodes = cluster.overview.data ?? []
  const path = route.path === "/" && !canSee ? "/locks" : route.path
  const page = () => {
    const name = lockNameIn(path)
    if (name !== "") return h(LockPage, { key: name, name })
    if (path === "/locks") return h(LockListPage, route)
    if (path === "/clients") return h(ClientsPage, route)
    if (path === "/sessions") return h(SessionsPage, route)
    if (path === "/") return h(ClusterPage, { ...cluster, isLoggedIn: Boolean(identity.user?.account) })
    return html`<section class="card"><h1>Page not found</h1>
      <p>There is no page at <code>${path}</code>. <a href="#/">Go to the cluster overview</a></p></section>`
  }
  const status = canSee && path !== "/" && h(StatusLine, cluster)
  const servedBy = nodes.find(({ self }) => self)?.nodeId
  const isCurrent = overviewFreshnessOf(cluster.overview, Date.now()).kind === "current"
  return h(MembersContext.Provider, { value: { nodes, isCurrent } }, h(Layout, { ...props, servedBy, status }, page()))
}

render(h(App, {}), document.getElementById("app") ?? document.body)
