/**
 * The help pages that the `type` URL of an error response (RFC 9457) links to. Each explains an error and its remedy.
 *
 * The node serves the pages itself, and they load nothing from other hosts.
 */
import { Effect } from "effect"
import { HttpRouter, HttpServerRequest, HttpServerRespondable, HttpServerResponse } from "effect/http"
import { NotFound, problems, type Slug } from "../../api/Problems.ts"
import * as StaticAsset from "./StaticAsset.ts"

/** The text of one error help page. Text in backticks is rendered as code. */
interface Page {
  readonly meaning: string
  readonly remedy: string
}

const pages: Record<Slug, Page> = {
  "lock-held": {
    meaning: "Another client holds the lock or is waiting for it, or its lock-delay has not passed. The request did " +
      "not wait, because `waitMs` is 0 or absent. Nothing was done.",
    remedy: "Set `waitMs` to wait in the queue, or retry later. `holders` shows who holds the lock."
  },
  "wait-timeout": {
    meaning: "The lock was not granted within `waitMs`. The request has left the queue.",
    remedy: "Retry, with a longer `waitMs` if necessary. The new request joins the end of the queue."
  },
  "mode-conflict": {
    meaning: "While a lock is in use, its number of permits can be changed only with `resize`, and an owner can " +
      "request it in only one mode and with only one `runKey`. " +
      "`mode` and `permits` show the lock's current values. Nothing was done.",
    remedy: "Use the same `mode` and `permits` as the other clients of this lock, or use another owner."
  },
  "already-done": {
    meaning: "The lock has completed this `runKey`, so it was not granted, and the request is not in the queue. " +
      "`token`, `label` and `completedAtMs` describe the run that completed the key.",
    remedy: "Skip the work. To run the key again, delete its record with `holdfast forget NAME KEY`."
  },
  "deadlock": {
    meaning:
      "The holders of this lock are waiting for locks that the caller holds, according to its `holding` field. " +
      "Only a timeout could resolve that. `circle` shows the wait-for cycle. The request has left the queue.",
    remedy: "Release your locks. Then acquire them again, in the same order as all other clients."
  },
  "node-too-old": {
    meaning: "The request needs a feature that an older release does not have. The node in `node` runs such a " +
      "release, or might, because it is down and its release is unknown. A node that cannot read its log " +
      "must stop, so nothing was done.",
    remedy: "Upgrade or start the node. If it is permanently gone, remove it with `holdfast members remove`."
  },
  "not-holder": {
    meaning: "No current grant of this lock has this session, owner and token. The grant was released, has expired, " +
      "or never existed. Nothing was released.",
    remedy: "If the lock had expired, treat all work done since then as unprotected. Do not retry the release."
  },
  "request-stale": {
    meaning:
      "The `seq` is at or below a `seqDone` that the session has sent, or was used for another request. Nothing " +
      "was done.",
    remedy: "If this is a delayed duplicate of an old request, ignore the response. A new request needs a higher `seq`."
  },
  "change-in-progress": {
    meaning: "The cluster changes one member at a time, and not during a leadership transfer. Another such change is " +
      "in progress, or a new leader has not committed its first entry yet. Nothing was done.",
    remedy: "Check `GET /cluster/members`, and retry in a second. A change that is waiting for a quorum completes as " +
      "soon as enough nodes are running."
  },
  "change-refused": {
    meaning: "The change is unsafe or impossible; `reason` says why. `last-voter`: the remaining voters would not " +
      "form a quorum. `already-member`: a member has this name and another address. `address-in-use`: another " +
      "member has this address. `not-a-voter`: a learner cannot become leader. `unreachable`: the leader is not " +
      "connected to that node, or to any other voter, or that node's release is too old to take over. Nothing was " +
      "done.",
    remedy: "To move a node to another address, remove it and add it again. A learner is promoted to voter " +
      "automatically once it has caught up. `GET /cluster/members` shows all members and their roles."
  },
  "access-refused": {
    meaning: "This change to accounts or keys is not allowed. Nothing was done.",
    remedy: "`reason` names the rule, and `detail` says what to do."
  },
  "unauthenticated": {
    meaning: "This request requires a valid access key. Its key is missing, unknown, revoked or expired. Nothing was " +
      "done.",
    remedy: "Send the key in the header `Authorization: Bearer`. An operator can create one with `holdfast key new`."
  },
  "forbidden": {
    meaning: "The account of this key lacks a permission. Nothing was done.",
    remedy: "`detail` names the permission, and the command with which an operator can grant it."
  },
  "session-expired": {
    meaning:
      "No session has this ID: it has expired or was ended, or the ID is wrong. Its locks and waits have ended " +
      "with it. If the session is still alive, `detail` gives the reason: it was opened implicitly for another " +
      "lock, or it has been revoked.",
    remedy: "Stop the work that this session's locks protect. Then open a new session and acquire the locks again."
  },
  "overloaded": {
    meaning: "The request exceeds a limit of the node, the account or the session, or the memory quota for locks is " +
      "exhausted. Nothing was done.",
    remedy: "Retry after `Retry-After`. A client that uses `seq` should send `seqDone`, so that the session can " +
      "discard old outcomes."
  },
  "no-leader": {
    meaning: "The cluster has had no leader for too long: too few nodes are running or can reach each other. Nothing " +
      "was done.",
    remedy: "Retry on any node after `Retry-After`. `GET /cluster/status` on each node shows which nodes it can reach."
  },
  "outcome-unknown": {
    meaning: "The request may or may not take effect: the leader was lost, or this node stopped, before the " +
      "outcome was known.",
    remedy: "Retry with the same `seq`: the request takes effect only once, and you get its outcome. Without `seq`, " +
      "check the state first (GET the lock, or `GET /cluster/members`). An acquire without a session cannot be " +
      "retried safely; if it was granted, the grant expires within its TTL."
  },
  "invalid-request": {
    meaning: "A field of the request is missing, unknown or invalid. `field` names it, and `detail` says what is " +
      "allowed. Nothing was done.",
    remedy: "Correct the field. `/openapi.json` describes every request."
  },
  "not-found": {
    meaning: "This node has no such path, or the cluster has no member with this name. An unused lock never causes " +
      "this error: GET reports it as free.",
    remedy:
      "Check the path; `/openapi.json` lists all paths. A lock name in a path must be percent-encoded, including " +
      "its slashes. If a proxy in front of the node decodes them, send the name in the body " +
      "(`POST /v1/locks/acquire`) or in the query (`GET /v1/lock?name=`)."
  },
  "method-not-allowed": {
    meaning: "The path exists, but does not accept this method.",
    remedy: "Use one of the methods in the `Allow` header."
  },
  "too-large": {
    meaning: "The request body exceeds the node's size limit, and was not read completely. Nothing was done.",
    remedy: "Keep `value` small: it is meant for a short note about the holder, not for data."
  },
  "unsupported-media-type": {
    meaning: "The body is not declared as JSON, or it is compressed. Nothing was done.",
    remedy: "Send `Content-Type: application/json` (with curl: `-H 'content-type: application/json'`), and no " +
      "`Content-Encoding`."
  },
  "forbidden-origin": {
    meaning: "A browser sent this write request from a page of another origin. A page of this node also counts as " +
      "cross-origin if it was opened under a host name, because the owner of any domain can point it at this node. " +
      "For the same reason, a node without authentication can reject a read under a host name that it does not know.",
    remedy: "If the name is yours, add it to the `ownOrigins` setting of all nodes, as the browser shows it: " +
      "`holdfast start --own-origins=https://locks.example.com`, or `HOLDFAST_OWN_ORIGINS`. Otherwise open the " +
      "page under an IP address or localhost, or send the request from a server."
  },
  "snapshot-failed": {
    meaning: "This node could not write or read a snapshot of its state; `detail` says why. The node keeps running, " +
      "and earlier snapshots are unchanged.",
    remedy: "Check this node's disk and log. In the meantime, any other node can provide a snapshot."
  },
  "internal-error": {
    meaning: "The node has reached a state that should be impossible. Its log has the details.",
    remedy: "Please report this, with the lines that the node logged at that time."
  }
}

export const route = {
  method: "GET",
  path: "/problems/:slug"
} as const

export const layer = HttpRouter.add(
  route.method,
  route.path,
  Effect.flatMap(HttpRouter.params, ({ slug = "" }) => {
    const page = rendered.get(slug)
    return page === undefined ? unknownSlug : StaticAsset.respond(page)
  })
)

const policy = "default-src 'none'; img-src 'self'; style-src 'self'; frame-ancestors 'none'"

/** Responds to an unknown problem type with an HTML page for browsers, and a JSON 404 for other clients. */
const unknownSlug = Effect.flatMap(
  HttpServerRequest.HttpServerRequest,
  ({ headers }) =>
    headers["accept"]?.includes("text/html") === true
      ? Effect.succeed(HttpServerResponse.text(unknownPage, {
        status: 404,
        contentType: "text/html; charset=utf-8",
        headers: { "content-security-policy": policy }
      }))
      : HttpServerRespondable.toResponse(new NotFound())
)

const withCodeTags = (text: string): string => text.replace(/`(.*?)`/g, "<code>$1</code>")

const html = (title: string, body: string) => `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${title} · Holdfast</title>
<link rel="icon" href="../favicon.ico">
<link rel="stylesheet" href="../ui/style.css">
<header><a class="home" href="../">Holdfast</a><nav aria-label="Pages"><a href="../docs">HTTP API</a></nav></header>
<main class="problem">
${body}
</main>
`

const render = (slug: Slug, { meaning, remedy }: Page) =>
  html(
    problems[slug].title,
    `<p class="quiet"><code>${problems[slug].status} ${slug}</code>
<h1>${problems[slug].title}</h1>
<section><h2>What it means</h2><p>${withCodeTags(meaning)}</section>
<section><h2>What to do</h2><p>${withCodeTags(remedy)}</section>`
  )

const rendered: ReadonlyMap<string, StaticAsset.StaticAsset> = new Map(
  Object.entries(pages).map(([slug, page]) =>
    [slug, StaticAsset.make("html", render(slug as Slug, page), { "content-security-policy": policy })] as const
  )
)

const unknownPage = html(
  "No such problem",
  `<h1>Unknown problem type</h1>
<p>It may belong to another release. This node has the following:
<ul>${
  Object.keys(pages).map((slug) => `<li><a href="${slug}">${problems[slug as Slug].title}</a> <code>${slug}</code>`)
    .join("\n")
}</ul>`
)
