/**
 * Reads of locks and sessions: linearizable through the leader, or stale from this node's own state.
 */
import { Effect } from "effect"
import type { Consistency } from "../../api/Fields.ts"
import type { LockPage, LockView } from "../../api/Locks.ts"
import type { Unreadable } from "../../api/Problems.ts"
import type { SessionPage } from "../../api/Sessions.ts"
import type { LockAnswer, LockQuery } from "../../lock/LockQuery.ts"
import type { LockReply } from "../../lock/LockReply.ts"
import type { RaftNode } from "../../node/RaftNode.ts"
import { nodeTooOld, orUnreadable, sayingWhy } from "./Answers.ts"
import { explanationOf, historyOf } from "./Insights.ts"

type Node = RaftNode["Service"]
type QueryOf<Tag> = Extract<LockQuery, { readonly _tag: Tag }>
type AnswerOf<Tag> = Extract<LockAnswer, { readonly _tag: Tag }>

// The reply to a query has the tag of the query.
const ask = <Tag extends LockQuery["_tag"]>(node: Node, query: QueryOf<Tag>, consistency: Consistency) =>
  (consistency === "stale"
    ? node.queryStale(query)
    : sayingWhy(node, orUnreadable(node.query(query)))) as Effect.Effect<
      AnswerOf<Tag>,
      Unreadable
    >

export const lock = (node: Node, query: QueryOf<"Lock">, consistency: Consistency) =>
  Effect.map(ask<"Lock">(node, query, consistency), ({ view }): LockView => view)

export const locks = (node: Node, query: QueryOf<"Locks">, consistency: Consistency) =>
  Effect.map(ask<"Locks">(node, query, consistency), ({ cursor, locks }): LockPage => ({ locks, cursor }))

export const sessions = (node: Node, query: QueryOf<"Sessions">, consistency: Consistency) =>
  Effect.map(ask<"Sessions">(node, query, consistency), ({ cursor, sessions }): SessionPage => ({ sessions, cursor }))

export const explained = (node: Node, query: QueryOf<"Explain">, consistency: Consistency) =>
  Effect.map(ask<"Explain">(node, query, consistency), ({ explained }) => explanationOf(explained))

export const history = (node: Node, query: QueryOf<"History">, consistency: Consistency) =>
  Effect.map(ask<"History">(node, query, consistency), ({ history }) => historyOf(query.lock, history))

/** The check of a token is never answered from an old state. */
export const valid = (node: Node, query: QueryOf<"Check">) =>
  Effect.map(ask<"Check">(node, query, "linearizable"), ({ valid }) => valid)

export const holders = (node: Node, query: QueryOf<"Holders">, consistency: Consistency) =>
  Effect.map(askLater<"Holders">(node, query, consistency), ({ holders }) => holders)

export const claim = (node: Node, query: QueryOf<"Claim">, consistency: Consistency) =>
  Effect.map(askLater<"Claim">(node, query, consistency), ({ claim }) => claim)

export const session = (node: Node, query: QueryOf<"Session">) =>
  Effect.map(askLater<"Session">(node, query, "linearizable"), ({ found }) => found)

export const search = (node: Node, query: QueryOf<"Search">, consistency: Consistency) =>
  askLater<"Search">(node, query, consistency)

export const keys = (node: Node, query: QueryOf<"Keys">, consistency: Consistency) =>
  Effect.map(askLater<"Keys">(node, query, consistency), ({ heldBackMs, keys }) => ({ heldBackMs, keys }))

export const readKeys = (node: Node, query: QueryOf<"KeyRead">) =>
  Effect.map(askLater<"KeyRead">(node, query, "linearizable"), ({ outcome }) => outcome)

/** A leader of an earlier release does not know these queries. */
const askLater = <Tag extends "Holders" | "Claim" | "Session" | "Search" | "Keys" | "KeyRead">(
  node: Node,
  query: QueryOf<Tag>,
  consistency: Consistency
) =>
  Effect.flatMap(
    ask<Tag>(node, query, consistency) as Effect.Effect<{ readonly _tag: string }, Unreadable>,
    (answer) =>
      answer._tag === "NodeTooOld" ? Effect.fail(nodeTooOld(answer as TooOld)) : Effect.succeed(answer as AnswerOf<Tag>)
  )

type TooOld = Extract<LockReply, { readonly _tag: "NodeTooOld" }>
