/**
 * The entry point of the HTTP API reference at `/docs`, generated from the node's own `/openapi.json`.
 */
import { html } from "htm/preact"
import { type ComponentChildren, h, render } from "preact"
import { useEffect, useRef, useState } from "preact/hooks"
import { errorMessage, get } from "./Api.ts"
import {
  bodyOf,
  type Field,
  type OpenApiDocument,
  type Operation,
  operationsOf,
  resolve,
  type ResponseSpec,
  type Schemas,
  typeName,
  variantsOf
} from "./OpenApi.ts"
import { errorAlert, inlineCode, note, onValue, preventDefault } from "./SharedComponents.ts"
import { AccessKeyContext, TryItForm } from "./TryItForm.ts"

const App = () => {
  const [api, setApi] = useState<OpenApiDocument | null>(null)
  const [failure, setFailure] = useState("")
  useEffect(() => {
    get<OpenApiDocument>("openapi.json").load().then(
      ({ data }) => setApi(data),
      (error: unknown) => setFailure(errorMessage(error))
    )
  }, [])
  return html`
    <header>
      <h1>Holdfast</h1>
      <nav aria-label="Pages">
        <a href="./">Cluster</a><a href="./#/locks">Locks</a><a href="./#/sessions">Sessions</a>
        <a href="./#/clients">Clients</a><a href="docs" aria-current="page">HTTP API</a>
      </nav>
    </header>
    <main class="api">${errorAlert(failure)}${api && h(Reference, api)}</main>
    <footer>
      <a href="openapi.json">OpenAPI document</a> · <a href="learn">Learn Raft</a> · <a href="metrics">Metrics</a>
    </footer>`
}

const Reference = (api: OpenApiDocument) => {
  const operations = operationsOf(api)
  // Applies to every request sent from this page. A logged-in user needs none.
  const [key, setKey] = useState("")
  return h(
    AccessKeyContext.Provider,
    { value: key.trim() },
    html`<p>${inlineCode(api.info.description)}</p>`,
    isSecureContext && html`<form class="try" onSubmit=${preventDefault}>
      <label>Access key, if the cluster requires authentication
        <input type="password" autocomplete="off" placeholder="hfk_…" onInput=${onValue(setKey)} /></label></form>`,
    api.tags.map(({ description = "", name }) =>
      html`<section key=${name}><h2>${name}</h2>${note(inlineCode(description))}${
        operations.filter(({ tags }) => tags.includes(name)).map((operation) =>
          h(OperationPanel, { key: operation.operationId, operation, schemas: api.components.schemas })
        )
      }</section>`
    )
  )
}

/** The collapsible documentation of one API operation. It starts open if the URL fragment names the operation. */
const OperationPanel = ({ operation, schemas }: { readonly operation: Operation; readonly schemas: Schemas }) => {
  const { method, operationId, path, summary } = operation
  const panel = useRef<HTMLDetailsElement>(null)
  const [isOpen, setOpen] = useState(location.hash === `#${operationId}`)
  useEffect(() => {
    if (isOpen) panel.current?.scrollIntoView()
  }, [])
  const onToggle = () => setOpen(panel.current?.open ?? false)
  return html`<details ref=${panel} id=${operationId} open=${isOpen} onToggle=${onToggle}>
    <summary><span class=${`method ${method}`}>${method}</span> <code>${path}</code>${" "}
      <span class="quiet">${inlineCode(summary)}</span></summary>
    ${
      isOpen && html`<div class="pair">
      <div>${requestSection(operation, schemas)}</div>
      <div>${h(TryItForm, { operation })}<h3>Responses</h3><dl class="fields">${
        Object.entries(operation.responses).map(([status, response]) =>
          html`<dt>${status}</dt><dd>${(Number(status) >= 400 ? problemLinks : responseFields)(response, schemas)}</dd>`
        )
      }</dl></div>
    </div>`
    }
  </details>`
}

const fieldList = (fields: ReadonlyArray<Field>, schemas: Schemas): ComponentChildren =>
  html`<dl class="fields">${
    fields.map((
      { name, required, schema }
    ) => html`<dt><code>${name}</code> <span class="quiet">${typeName(schema, schemas)}${
      !required && ", optional"
    }</span></dt>
        <dd>${inlineCode(schema.description ?? resolve(schema, schemas).description)}${
          variantsOf(schema, schemas).map((nested) => fieldList(nested, schemas))
        }</dd>`
    )
  }</dl>`

const requestSection = (operation: Operation, schemas: Schemas) => {
  const { examples, schema: body } = bodyOf(operation)
  const parameters = operation.parameters.map(({ description, name, required, schema }) => (
    { name, required, schema: { ...schema, description } }
  ))
  // The variant that matches the example comes first.
  const missing = (fields: ReadonlyArray<Field>) =>
    fields.filter(({ name, required }) => required && !(name in (examples?.default.value ?? {}))).length
  return html`<p>${inlineCode(operation.description)}</p>
    ${parameters.length > 0 && html`<h3>Parameters</h3>${fieldList(parameters, schemas)}`}
    ${
      body && html`<h3>Body</h3>${
        variantsOf(body, schemas).toSorted((a, b) => missing(a) - missing(b))
          .map((fields, index) => [index > 0 && note("or"), fieldList(fields, schemas)])
      }`
    }`
}

/** Renders links to an operation's error types. Each problem `type` is the path of its documentation page. */
const problemLinks = ({ content = {}, description }: ResponseSpec, schemas: Schemas): ComponentChildren => {
  const schema = Object.values(content)[0]?.schema ?? {}
  const types = resolve(schema, schemas).properties?.["type"]?.enum ?? []
  return description.split(" | ").map((name, index) => {
    const type = types[index]
    return [index > 0 && ", ", typeof type === "string" ? html`<a href=${type.slice(1)}>${name}</a>` : name]
  })
}

const responseFields = ({ content, description }: ResponseSpec, schemas: Schemas): ComponentChildren => [
  description,
  variantsOf(content?.["application/json"]?.schema ?? {}, schemas).map((fields) => fieldList(fields, schemas))
]

render(h(App, {}), document.getElementById("app") ?? document.body)
