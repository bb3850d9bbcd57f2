/**
 * Protobuf message definitions, with the field names and numbers of etcd's `.proto` files. Requests declare every
 * field, so that no field is ignored by accident. Responses declare only the fields that Holdfast sets.
 */
import {
  bool,
  bytes,
  type Decoded,
  type Encodable,
  int,
  int64,
  message,
  nested,
  oneof,
  repeated,
  repeatedBytes,
  repeatedInt,
  string
} from "./grpc/Protobuf.ts"

export const Empty = message({})

const ResponseHeader = message({ clusterId: int64(1), memberId: int64(2), revision: int64(3), raftTerm: int64(4) })
const header = nested(1, ResponseHeader)

/** The shared definition for all responses that contain only a header. */
export const HeaderResponse = message({ header })

export const KeyValue = message({
  key: bytes(1),
  createRevision: int64(2),
  modRevision: int64(3),
  version: int(4),
  value: bytes(5),
  lease: int64(6)
})
export type KeyValue = Encodable<typeof KeyValue>

export const sortOrders = { none: 0, ascend: 1, descend: 2 } as const
export const sortTargets = { key: 0, version: 1, create: 2, mod: 3, value: 4 } as const

export const RangeRequest = message({
  key: bytes(1),
  rangeEnd: bytes(2),
  limit: int(3),
  revision: int64(4),
  sortOrder: int(5),
  sortTarget: int(6),
  serializable: bool(7),
  keysOnly: bool(8),
  countOnly: bool(9),
  minModRevision: int64(10),
  maxModRevision: int64(11),
  minCreateRevision: int64(12),
  maxCreateRevision: int64(13)
})
export type RangeRequest = Decoded<typeof RangeRequest>
export const RangeResponse = message({ header, kvs: repeated(2, KeyValue), more: bool(3), count: int(4) })
export type RangeResponse = Encodable<typeof RangeResponse>

export const PutRequest = message({
  key: bytes(1),
  value: bytes(2),
  lease: int64(3),
  prevKv: bool(4),
  ignoreValue: bool(5),
  ignoreLease: bool(6)
})
export type PutRequest = Decoded<typeof PutRequest>
const PutResponse = message({ header, prevKv: nested(2, KeyValue) })

export const DeleteRangeRequest = message({ key: bytes(1), rangeEnd: bytes(2), prevKv: bool(3) })
export const DeleteRangeResponse = message({ header, deleted: int(2), prevKvs: repeated(3, KeyValue) })

export const compareResults = { equal: 0, greater: 1, less: 2, notEqual: 3 } as const
export const compareTargets = { version: 0, create: 1, mod: 2, value: 3, lease: 4 } as const

export const Compare = message({
  result: int(1),
  target: int(2),
  key: bytes(3),
  version: oneof(int(4)),
  createRevision: oneof(int64(5)),
  modRevision: oneof(int64(6)),
  value: oneof(bytes(7)),
  lease: oneof(int64(8)),
  rangeEnd: bytes(64)
})
export type Compare = Decoded<typeof Compare>

/** One operation of a transaction. Nested transactions are rejected, so their content is not decoded. */
export const RequestOp = message({
  range: oneof(nested(1, RangeRequest)),
  put: oneof(nested(2, PutRequest)),
  deleteRange: oneof(nested(3, DeleteRangeRequest)),
  txn: oneof(nested(4, Empty))
})
export type RequestOp = Decoded<typeof RequestOp>

const ResponseOp = message({
  range: nested(1, RangeResponse),
  put: nested(2, PutResponse),
  deleteRange: nested(3, DeleteRangeResponse)
})
export type ResponseOp = Encodable<typeof ResponseOp>

export const TxnRequest = message({
  compare: repeated(1, Compare),
  success: repeated(2, RequestOp),
  failure: repeated(3, RequestOp)
})
export type TxnRequest = Decoded<typeof TxnRequest>
export const TxnResponse = message({ header, succeeded: bool(2), responses: repeated(3, ResponseOp) })
export type TxnResponse = Encodable<typeof TxnResponse>

/** Watch event types. A watch filter uses the same number as the event type that it excludes. */
export const eventTypes = { put: 0, delete: 1 } as const

export const WatchCreateRequest = message({
  key: bytes(1),
  rangeEnd: bytes(2),
  startRevision: int64(3),
  progressNotify: bool(4),
  filters: repeatedInt(5),
  prevKv: bool(6),
  watchId: int64(7),
  fragment: bool(8)
})
export type WatchCreateRequest = Decoded<typeof WatchCreateRequest>
export const WatchCancelRequest = message({ watchId: int64(1) })
export const WatchRequest = message({
  create: oneof(nested(1, WatchCreateRequest)),
  cancel: oneof(nested(2, WatchCancelRequest)),
  progress: oneof(nested(3, Empty))
})
const Event = message({ type: int(1), kv: nested(2, KeyValue), prevKv: nested(3, KeyValue) })
export type Event = Encodable<typeof Event>
export const WatchResponse = message({
  header,
  watchId: int64(2),
  created: bool(3),
  canceled: bool(4),
  compactRevision: int64(5),
  cancelReason: string(6),
  events: repeated(11, Event)
})
export type WatchResponse = Encodable<typeof WatchResponse>

export const LeaseGrantRequest = message({ ttl: int(1), id: int64(2) })
export const LeaseGrantResponse = message({ header, id: int64(2), ttl: int(3), error: string(4) })
/** The request message for both `LeaseRevoke` and `LeaseKeepAlive`. */
export const LeaseRequest = message({ id: int64(1) })
export const LeaseKeepAliveResponse = message({ header, id: int64(2), ttl: int(3) })
export const LeaseTimeToLiveRequest = message({ id: int64(1), keys: bool(2) })
export const LeaseTimeToLiveResponse = message({
  header,
  id: int64(2),
  ttl: int(3),
  grantedTtl: int(4),
  keys: repeatedBytes(5)
})

export const AuthenticateRequest = message({ name: string(1), password: string(2) })
export const AuthenticateResponse = message({ header, token: string(2) })

export const alarmActions = { get: 0, activate: 1, deactivate: 2 } as const
export const AlarmRequest = message({ action: int(1), memberId: int64(2), alarm: int(3) })

export const StatusResponse = message({
  header,
  version: string(2),
  leader: int64(4),
  raftIndex: int(5),
  raftTerm: int(6),
  raftAppliedIndex: int(7),
  isLearner: bool(10)
})

/** The `MemberList` request. Its `linearizable` field was added in etcd 3.5. */
export const MemberListRequest = message({ linearizable: bool(1) })
const Member = message({ id: int64(1), name: string(2), clientUrls: repeatedBytes(4), isLearner: bool(5) })
export const MemberListResponse = message({ header, members: repeated(2, Member) })

export const servingStatuses = { serving: 1, notServing: 2, serviceUnknown: 3 } as const
export const HealthCheckRequest = message({ service: string(1) })
export const HealthCheckResponse = message({ status: int(1) })

export const LockRequest = message({ name: bytes(1), lease: int64(2) })
export const LockResponse = message({ header, key: bytes(2) })
export const UnlockRequest = message({ key: bytes(1) })

export const LeaderKey = message({ name: bytes(1), key: bytes(2), rev: int64(3), lease: int64(4) })
export type LeaderKey = Decoded<typeof LeaderKey>
export const CampaignRequest = message({ name: bytes(1), lease: int64(2), value: bytes(3) })
export const CampaignResponse = message({ header, leader: nested(2, LeaderKey) })
export const ProclaimRequest = message({ leader: nested(1, LeaderKey), value: bytes(2) })
export const LeaderRequest = message({ name: bytes(1) })
export const LeaderResponse = message({ header, kv: nested(2, KeyValue) })
export type LeaderResponse = Encodable<typeof LeaderResponse>
export const ResignRequest = message({ leader: nested(1, LeaderKey) })
