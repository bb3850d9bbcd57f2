/**
 * The "Try it" form of the API reference: sends one request and shows the response.
 */
import { html } from "htm/preact"
import { createContext } from "preact"
import { useContext, useState } from "preact/hooks"
import { parseJson } from "./Api.ts"
import { bodyOf, type Operation } from "./OpenApi.ts"
import { onValue } from "./SharedComponents.ts"

/** The access key that the user has entered in the API reference, or an empty string. */
export const AccessKeyContext = createContext("")

/** Whether the form can display the operation's response. File downloads and endless streams cannot be displayed. */
const hasTextResponse = ({ responses }: Operation) =>
  Object.keys(responses["200"]?.content ?? {}).every((type) => type === "application/json" || type === "text/plain")

type Values = Readonly<Record<string, string>>

/** Builds the request URL. It is relative to the page, because a proxy may serve the page under a path prefix. */
const urlOf = ({ parameters, path }: Operation, values: Values) => {
  const filled = path.slice(1).replace(/\{(\w+)\}/g, (_, name: string) => encodeURIComponent(values[name] ?? ""))
  const query = new URLSearchParams(
    parameters.filter((parameter) => parameter.in === "query" && values[parameter.name] !== "")
      .map(({ name }) => [name, values[name] ?? ""])
  ).toString()
  return query === "" ? filled : `${filled}?${query}`
}

const send = async (operation: Operation, values: Values, body: string, key: string) => {
  const hasBody = operation.requestBody !== undefined
  const headers = {
    ...(hasBody ? { "content-type": "application/json" } : {}),
    ...(key === "" ? {} : { authorization: `Bearer ${key}` })
  }
  const response = await fetch(urlOf(operation, values), {
    method: operation.method,
    headers,
    body: hasBody ? body : null
  })
  const text = await response.text()
  const json = text === "" ? null : parseJson<unknown>(text)
  return `${response.status} ${response.statusText}\n${json === null ? text : JSON.stringify(json, null, 2)}`
}

export const TryItForm = ({ operation }: { readonly operation: Operation }) => {
  const parameters = operation.parameters.filter((parameter) => parameter.in !== "header")
  const [values, setValues] = useState<Values>(() =>
    Object.fromEntries(parameters.map(({ examples, name }) => [name, examples?.default.value ?? ""]))
  )
  const example = bodyOf(operation).examples?.default.value
  const [body, setBody] = useState(example === undefined ? "" : JSON.stringify(example, null, 2))
  const [output, setOutput] = useState("")
  const key = useContext(AccessKeyContext)
  if (!hasTextResponse(operation)) return null
  const submit = async (event: Event) => {
    event.preventDefault()
    setOutput("Waiting…")
    setOutput(await send(operation, values, body, key).catch(() => "The node is not responding."))
  }
  return html`<h3>Try it</h3><form class="try" onSubmit=${submit}>
    ${
      parameters.map((
        { name, required }
      ) => html`<label><code>${name}</code> <input value=${values[name]} required=${required} autocomplete="off"
        onInput=${onValue((value) => setValues({ ...values, [name]: value }))} /></label>`)
    }
    ${
      operation.requestBody && html`<label>Body <textarea rows=${body.split("\n").length + 1} spellcheck="false"
      onInput=${onValue(setBody)}>${body}</textarea></label>`
    }
    <button type="submit">Send</button>
    <output>${output && html`<pre tabindex="0">${output}</pre>`}</output>
  </form>`
}
