package holdfast.internal;

import static java.nio.charset.StandardCharsets.UTF_8;

import holdfast.internal.Scheduler.Timer;
import java.net.URLDecoder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** An in-memory model of the part of the HTTP API that the client uses. */
final class MemoryServer implements Transport {
    // A cluster's default limits for a TTL and for a maximum hold.
    private static final long MIN_DURATION = 1_000;
    private static final long MAX_DURATION = 86_400_000;

    private final Scheduler scheduler;
    private final MemoryEvents events;
    private final Map<String, Member> sessions = new HashMap<>();
    /** The holders and then the waiters of each lock, in order of arrival. */
    private final Map<String, List<Member>> queues = new HashMap<>();

    private long lastSession;
    private long lastToken;

    /** A session and its one claim. */
    private static final class Member {
        final String id;
        final String label;
        /** Completes when the lock is granted, or when the session ends. */
        final CompletableFuture<Boolean> decided = new CompletableFuture<>();

        long ttl;
        long seqDone;
        Json claim = new Json();
        long token;
        long grantedAt;
        boolean isKept;
        List<Json> notices = List.of();
        Timer expiry = Timer.NONE;
        Timer maxHold = Timer.NONE;

        Member(String id, String label, long ttl) {
            this.id = id;
            this.label = label;
            this.ttl = ttl;
        }

        String name() {
            return claim.string("name");
        }
    }

    private record Reply(int status, Json body) {
        static Reply problem(int status, String type) {
            return new Reply(
                    status, new Json().with("type", "/problems/" + type).with("detail", "rejected in memory"));
        }
    }

    MemoryServer(Scheduler scheduler) {
        this.scheduler = scheduler;
        this.events = new MemoryEvents(scheduler);
    }

    @Override
    public CompletableFuture<Response> send(Node node, Request request) {
        long sentAt = scheduler.now();
        String[] parts = request.path().split("[?&=]", -1);
        Json fields = Objects.requireNonNullElseGet(request.body(), Json::new);
        for (int i = 1; i + 1 < parts.length; i += 2) {
            fields.with(parts[i], URLDecoder.decode(parts[i + 1], UTF_8));
        }
        EventSource stream = parts[0].equals(Request.EVENTS)
                ? events.watch(fields.string("prefix"), fields.string("lastEventId"))
                : null;
        var response = new CompletableFuture<Response>();
        Reply invalid = validate(fields);
        var reply = invalid == null && parts[0].equals(Request.ACQUIRE)
                ? acquire(fields, response)
                : CompletableFuture.completedFuture(invalid != null ? invalid : serve(parts[0], fields));
        reply.thenAccept(result -> response.complete(
                new Response(node, sentAt, result.status, Response.BATCH_API, 0, result.body, stream)));
        return response;
    }

    int waiters(String name) {
        return queue(name).size() - holders(name).size();
    }

    /** Returns whether the lock had a holder. */
    boolean expire(String name) {
        List<Member> holders = holders(name);
        holders.forEach(holder -> end(holder, true));
        return !holders.isEmpty();
    }

    /** Returns whether the lock had a holder. */
    boolean revoke(String name, long within, String reason) {
        List<Member> holders = holders(name);
        for (Member holder : holders) {
            holder.notices = List.of(
                    new Json().with("by", "operator").with("reason", reason).with("endsInMs", within));
            if (within == 0 || holder.isKept) {
                dequeue(holder, "expired", "freed");
            } else {
                record("notice", holder, reason);
                scheduler.schedule(within, () -> dequeue(holder, "expired", "freed"));
            }
        }
        return !holders.isEmpty();
    }

    private static @Nullable Reply validate(Json fields) {
        for (String field : List.of("ttlMs", "maxHoldMs", "pollMs")) {
            if (fields.has(field) && (fields.number(field) < MIN_DURATION || fields.number(field) > MAX_DURATION)) {
                Reply problem = Reply.problem(400, "invalid-request");
                problem.body.with("field", field).with("detail", "`" + field + "` must be from 1 second to 1 day.");
                return problem;
            }
        }
        return null;
    }

    private Reply serve(String path, Json fields) {
        return switch (path) {
            case Request.OPEN -> {
                var member = new Member("session-" + ++lastSession, fields.string("label"), fields.number("ttlMs"));
                sessions.put(member.id, member);
                restartTtl(member);
                yield new Reply(201, new Json().with("session", member.id));
            }
            case Request.RENEW -> renew(fields);
            case Request.RENEW_MANY -> {
                var results = fields.objects("sessions").stream()
                        .map(item -> renew(item).body)
                        .toList();
                yield new Reply(200, new Json().with("results", results));
            }
            case Request.END -> {
                Member member = sessions.get(fields.string("session"));
                if (member != null) {
                    end(member, false);
                }
                yield new Reply(204, new Json());
            }
            case Request.CHECK -> {
                boolean isValid = holders(fields.string("name")).stream().anyMatch(holder -> holds(holder, fields));
                yield new Reply(200, new Json().with("valid", isValid));
            }
            case Request.LOCK -> new Reply(200, new Json().with("holders", describeHolders(fields.string("name"))));
            default -> new Reply(200, new Json().with("ready", true).with("may", List.of()));
        };
    }

    private Reply renew(Json fields) {
        Member member = sessions.get(fields.string("session"));
        if (member == null || (member.isKept && !fields.isTrue("leaves"))) {
            return Reply.problem(404, "session-expired");
        }
        member.seqDone = Math.max(member.seqDone, fields.number("seqDone"));
        if (fields.has("ttlMs") && !member.isKept && (!fields.has("seq") || fields.number("seq") > member.seqDone)) {
            member.ttl = fields.number("ttlMs");
        }
        if (!member.isKept) {
            restartTtl(member);
        }
        member.isKept = fields.isTrue("leaves");
        return new Reply(200, new Json().with("expiresInMs", member.ttl).with("notices", member.notices));
    }

    private void restartTtl(Member member) {
        member.expiry.cancel();
        member.expiry = scheduler.schedule(member.ttl, () -> end(member, !member.isKept));
    }

    private CompletableFuture<Reply> acquire(Json claim, CompletableFuture<Response> response) {
        Member member = sessions.get(claim.string("session"));
        if (member == null || member.isKept) {
            return CompletableFuture.completedFuture(Reply.problem(404, "session-expired"));
        }
        String name = claim.string("name");
        if (queue(name).stream().anyMatch(other -> other.claim.number("permits") != claim.number("permits"))) {
            return CompletableFuture.completedFuture(Reply.problem(409, "mode-conflict"));
        }
        member.claim = claim;
        if (member.token == 0 && !queue(name).contains(member)) {
            queues.computeIfAbsent(name, unused -> new ArrayList<>()).add(member);
            grant(name);
            if (member.token == 0 && claim.has("waitMs")) {
                record("queued", member, "");
            }
        }
        if (member.token == 0 && claim.has("holding") && isDeadlocked(member)) {
            dequeue(member, "left", "withdrawn");
            return CompletableFuture.completedFuture(Reply.problem(409, "deadlock"));
        }
        var elapsed = member.decided.copy();
        Timer timer = scheduler.schedule(
                claim.number(claim.has("pollMs") ? "pollMs" : "waitMs"), () -> elapsed.complete(true));
        response.whenComplete((value, error) -> timer.cancel());
        return elapsed.thenApplyAsync(unused -> outcome(member, claim), scheduler::execute);
    }

    private Reply outcome(Member member, Json claim) {
        if (!sessions.containsKey(member.id)) {
            return Reply.problem(404, "session-expired");
        }
        var body = new Json().with("expiresInMs", member.ttl);
        if (member.token != 0) {
            if (claim.has("maxHoldMs")) {
                body.with("holdEndsInMs", member.grantedAt + claim.number("maxHoldMs") - scheduler.now());
            }
            return new Reply(200, body.with("token", member.token));
        }
        if (claim.has("pollMs")) {
            return new Reply(202, body);
        }
        dequeue(member, "left", "timeout");
        Reply problem = Reply.problem(409, claim.has("waitMs") ? "wait-timeout" : "lock-held");
        problem.body.with("holders", describeHolders(member.name()));
        return problem;
    }

    /** Grants the lock to the longest prefix of its queue whose claims are compatible. */
    private void grant(String name) {
        for (Member member : admitted(queue(name))) {
            if (member.token == 0) {
                member.token = ++lastToken;
                member.grantedAt = scheduler.now();
                member.decided.complete(true);
                record("granted", member, "");
                if (member.claim.has("maxHoldMs")) {
                    member.maxHold = scheduler.schedule(
                            member.claim.number("maxHoldMs"), () -> dequeue(member, "expired", "max-hold"));
                }
            }
        }
    }

    private static List<Member> admitted(List<Member> queue) {
        long taken = 0;
        boolean areAllShared = true;
        for (int i = 0; i < queue.size(); i++) {
            Json claim = queue.get(i).claim;
            taken += Math.max(1, claim.number("take"));
            areAllShared &= claim.string("mode").equals("shared");
            if (!areAllShared && taken > Math.max(1, claim.number("permits"))) {
                return queue.subList(0, i);
            }
        }
        return queue;
    }

    /** Returns whether a waiter would still wait after every holder that can finish has released its lock. */
    private boolean isDeadlocked(Member waiter) {
        Set<Member> unfinished = new HashSet<>();
        queues.values().forEach(unfinished::addAll);
        while (unfinished.contains(waiter)) {
            if (!unfinished.removeAll(unfinished.stream()
                    .filter(member -> canFinish(member, unfinished))
                    .toList())) {
                return true;
            }
        }
        return false;
    }

    private boolean canFinish(Member member, Set<Member> unfinished) {
        if (member.token == 0) {
            return admitted(queue(member.name()).stream()
                            .filter(unfinished::contains)
                            .toList())
                    .contains(member);
        }
        return unfinished.stream()
                .filter(other -> other.token == 0)
                .flatMap(other -> other.claim.objects("holding").stream())
                .noneMatch(held -> holds(member, held));
    }

    private static boolean holds(Member member, Json grant) {
        return member.name().equals(grant.string("name")) && member.token == grant.number("token");
    }

    private void end(Member member, boolean hasExpired) {
        sessions.remove(member.id);
        member.expiry.cancel();
        member.decided.complete(true);
        String type = member.token == 0 ? "left" : hasExpired ? "expired" : "released";
        dequeue(member, type, hasExpired ? "session-expired" : "session-ended");
    }

    private void dequeue(Member member, String type, String reason) {
        List<Member> queue = queues.get(member.name());
        if (queue == null || !queue.remove(member)) {
            return;
        }
        member.maxHold.cancel();
        if (queue.isEmpty()) {
            queues.remove(member.name());
        }
        if (member.token != 0 || member.claim.has("waitMs")) {
            record(type, member, reason);
        }
        grant(member.name());
    }

    private void record(String type, Member member, String reason) {
        events.add(
                type,
                new Json()
                        .with("name", member.name())
                        .with("label", member.label)
                        .with("token", member.token)
                        .with("reason", reason)
                        .with("queueLength", waiters(member.name())));
    }

    private List<Member> queue(String name) {
        return queues.getOrDefault(name, List.of());
    }

    private List<Member> holders(String name) {
        return queue(name).stream().filter(member -> member.token != 0).toList();
    }

    private List<Json> describeHolders(String name) {
        return holders(name).stream()
                .map(holder -> new Json()
                        .with("label", holder.label)
                        .with("token", holder.token)
                        .with("value", holder.claim.string("value")))
                .toList();
    }
}
