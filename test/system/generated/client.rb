# Uses the generated Ruby client. Generated.test.ts compares the output.
require "json"
require "openapi_client"
include OpenapiClient

address, name = ARGV
OpenapiClient.configure { |config| config.scheme = "http"; config.host = address; config.server_index = nil }
locks, sessions = LocksApi.new, SessionsApi.new
acquire = ->(**fields) { locks.locks_acquire_named(LocksAcquireNamedRequest.new(name: name, **fields)) }
problem = lambda do |&call|
  call.call
rescue ApiError => error
  JSON.parse(error.response_body)["type"]
end

first = acquire.(ttl_ms: 60_000)
puts "granted #{first.token}", "holder #{locks.locks_get_named(name).holders[0].token}"
puts problem.call { acquire.(ttl_ms: 60_000) }, problem.call { acquire.(ttl_ms: 60_000, mode: "shared", wait_ms: 1) }
waiter = acquire.(ttl_ms: 60_000, wait_ms: 60_000, poll_ms: 1000)
puts "waiting #{waiter.position}" if waiter.waiting && waiter.token.nil?
puts "renewed #{sessions.sessions_renew_given(Renewal.new(session: first.session)).ttl_ms}"
locks.locks_release_named(ReleaseNamed.new(name: name, session: first.session, token: first.token))
second = acquire.(session: waiter.session, wait_ms: 60_000, poll_ms: 1000)
puts "granted #{second.token}"
sessions.sessions_end_given(Session.new(session: second.session))
puts problem.call { sessions.sessions_renew_given(Renewal.new(session: second.session)) }
