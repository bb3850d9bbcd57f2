package holdfast.internal;

import holdfast.internal.Scheduler.Timer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** An in-memory model of the part of the HTTP API that the client uses. */
final class MemoryServer implements Transport {
    // A cluster's default limits for a TTL and for a maximum hold.
    private static final long MIN_DURATION = 1_000;
    private static final long MAX_DURATION = 86_400_000;
    private static final int COMPLETIONS_KEPT = 256;

    private final Scheduler scheduler;
    private final MemoryEvents events;
    private final Map<String, ServerSession> sessions = new HashMap<>();
    /** The holders and then the waiters of each lock, in order of arrival. */
    private final Map<String, List<Member>> queues = new HashMap<>();

    /** The completed keys of each lock, oldest first. */
    private final Map<String, SequencedMap<String, Completion>> completions = new HashMap<>();

    private long lastSession;
    private long lastToken;

    private static final class ServerSession {
        final String id;
        final String label;
        final Map<String, Member> members = new HashMap<>();
        /** By token: the grants that renewals report until they are released. */
        final Map<Long, Member> revoked = new TreeMap<>();
        /** By sequence number: the {@link Member} of an acquire, or the {@link Grant} of a release. */
        final Map<Long, Object> requests = new HashMap<>();

        long ttl;
        long expiresAt;
        long seqDone;
        boolean isKept;
        Timer expiry = Timer.NONE;

        @Nullable
        Grant lastReleased;

        ServerSession(String id, String label, long ttl) {
            this.id = id;
            this.label = label;
            this.ttl = ttl;
        }

        /** Returns whether the request's sequence number is done. Otherwise, applies its {@code seqDone}. */
        boolean isStale(Json request) {
            long done = Math.max(seqDone, request.number("seqDone"));
            if (request.has("seq") && request.number("seq") <= done) {
                return true;
            }
            seqDone = done;
            requests.keySet().removeIf(seq -> seq <= done);
            return false;
        }
    }

    /** A holder or a waiter. */
    private static final class Member {
        final ServerSession session;
        final Json claim;

        long token;
        /** The type of the problem with which the wait has ended, or empty. */
        String rejection = "";

        /** The run that has completed this claim's key, if that has ended the wait. */
        @Nullable
        Completion completion;

        List<Json> holding = List.of();
        String revocationReason = "";
        /** When the grant ends, regardless of renewals. */
        long endsAt = Millis.FOREVER;
        /** Ends the wait or the grant. */
        Timer deadline = Timer.NONE;
        /** The reply to the latest request. */
        CompletableFuture<Reply> reply = new CompletableFuture<>();

        Member(ServerSession session, Json claim) {
            this.session = session;
            this.claim = claim;
        }

        String name() {
            return claim.string("name");
        }

        String runKey() {
            return claim.string("runKey");
        }

        Grant grant() {
            return new Grant(name(), token);
        }

        /** Returns whether the claim can be granted in addition to these holders. */
        boolean fits(List<Member> holders) {
            return (isShared() && holders.stream().allMatch(Member::isShared))
                    || take() + holders.stream().mapToLong(Member::take).sum() <= Math.max(1, claim.number("permits"));
        }

        private boolean isShared() {
            return claim.string("mode").equals("shared");
        }

        private long take() {
            return Math.max(1, claim.number("take"));
        }
    }

    private record Grant(String name, long token) {
        static Grant of(Json fields) {
            return new Grant(fields.string("name"), fields.number("token"));
        }
    }

    private record Completion(String key, long token, String label, long completedAt) {
        Reply reply() {
            Reply problem = Reply.problem(409, "already-done");
            problem.body
                    .with("runKey", key)
                    .with("token", token)
                    .with("label", label)
                    .with("completedAtMs", completedAt);
            return problem;
        }
    }

    private record Reply(int status, Json body) {
        static Reply problem(int status, String type) {
            var body = new Json().with("type", "/problems/" + type).with("status", status);
            return new Reply(status, body.with("detail", "rejected in memory"));
        }
    }

    MemoryServer(Scheduler scheduler) {
        this.scheduler = scheduler;
        this.events = new MemoryEvents(scheduler);
    }

    @Override
    public CompletableFuture<Response> send(Node node, Request request) {
        long sentAt = scheduler.now();
        Json fields = request.fields();
        EventSource stream =
                request.op() == Op.EVENTS ? events.watch(fields.string("prefix"), fields.string("lastEventId")) : null;
        var response = new CompletableFuture<Response>();
        Reply invalid = validate(fields);
        var reply = invalid == null && request.op() == Op.ACQUIRE
                ? acquire(fields).thenApplyAsync(result -> result, scheduler::execute)
                : CompletableFuture.completedFuture(invalid != null ? invalid : serve(request.op(), fields));
        reply.thenAccept(
                result -> response.complete(new Response(node, sentAt, result.status, 0, result.body, stream)));
        return response;
    }

    int waiters(String name) {
        return queue(name).size() - holders(name).size();
    }

    /** Returns whether the lock had a holder. */
    boolean expire(String name) {
        List<Member> holders = holders(name);
        holders.forEach(holder -> end(holder.session, "session-expired"));
        return !holders.isEmpty();
    }

    /** Returns whether the lock had a holder. */
    boolean revoke(String name, long within, String reason) {
        List<Member> holders = holders(name);
        for (Member holder : holders) {
            long grace = holder.session.isKept ? 0 : within;
            if (grace >= timeUntil(holder.endsAt) && holder.endsAt != Millis.FOREVER) {
                continue;
            }
            holder.revocationReason = reason;
            holder.session.revoked.put(holder.token, holder);
            if (grace == 0) {
                endGrant(holder, "freed");
            } else {
                record("notice", holder, reason);
                endGrantAfter(holder, grace, "freed");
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

    private Reply serve(Op op, Json fields) {
        return switch (op) {
            case OPEN -> {
                var session =
                        new ServerSession("session-" + ++lastSession, fields.string("label"), fields.number("ttlMs"));
                sessions.put(session.id, session);
                restartTtl(session);
                yield new Reply(201, leaseOf(session).with("session", session.id));
            }
            case RENEW -> renew(fields);
            case RENEW_MANY -> {
                var results = fields.objects("sessions").stream()
                        .map(item -> renew(item).body)
                        .toList();
                yield new Reply(200, new Json().with("results", results));
            }
            case END -> {
                ServerSession session = sessions.get(fields.string("session"));
                if (session != null) {
                    end(session, "session-ended");
                }
                yield new Reply(204, new Json());
            }
            case RELEASE -> fields.isTrue("complete") ? complete(fields) : release(fields);
            case CHECK -> {
                boolean isValid = holders(fields.string("name")).stream()
                        .map(Member::grant)
                        .anyMatch(Grant.of(fields)::equals);
                yield new Reply(200, new Json().with("valid", isValid));
            }
            case GET -> new Reply(200, new Json().with("holders", describeHolders(fields.string("name"))));
            default -> new Reply(200, new Json().with("ready", true).with("may", List.of()));
        };
    }

    private Reply renew(Json fields) {
        ServerSession session = sessions.get(fields.string("session"));
        if (session == null || (session.isKept && !fields.isTrue("leaves"))) {
            return Reply.problem(404, "session-expired");
        }
        if (!session.isKept) {
            if (fields.has("ttlMs") && !session.isStale(fields)) {
                session.ttl = fields.number("ttlMs");
                session.isKept = fields.isTrue("leaves");
            }
            restartTtl(session);
        }
        if (session.isKept && session.members.values().stream().allMatch(member -> member.token == 0)) {
            end(session, "session-ended");
            return Reply.problem(404, "session-expired");
        }
        var notices = session.revoked.values().stream()
                .map(holder -> new Json()
                        .with("lock", holder.name())
                        .with("token", holder.token)
                        .with("by", "operator")
                        .with("reason", holder.revocationReason)
                        .with("endsInMs", timeUntil(holder.endsAt)))
                .toList();
        return new Reply(200, leaseOf(session).with("notices", notices));
    }

    private void restartTtl(ServerSession session) {
        String reason = session.isKept ? "session-ended" : "session-expired";
        session.expiry.cancel();
        session.expiresAt = scheduler.now() + session.ttl;
        session.expiry = scheduler.schedule(session.ttl, () -> end(session, reason));
    }

    private Json leaseOf(ServerSession session) {
        return new Json().with("expiresInMs", timeUntil(session.expiresAt));
    }

    private long timeUntil(long time) {
        return Math.max(0, time - scheduler.now());
    }

    private Reply release(Json fields) {
        ServerSession session = sessions.get(fields.string("session"));
        if (session == null) {
            return Reply.problem(409, "not-holder");
        }
        Grant grant = Grant.of(fields);
        if (session.isStale(fields)
                || !grant.equals(session.requests.computeIfAbsent(fields.number("seq"), seq -> grant))) {
            return Reply.problem(409, "request-stale");
        }
        session.revoked.remove(grant.token);
        Member holder = session.members.get(grant.name);
        if (holder != null && holder.token == grant.token) {
            session.lastReleased = grant;
            if (fields.isTrue("complete") && !holder.runKey().isEmpty()) {
                recordCompletion(holder);
            }
            endGrant(holder, "released");
        }
        return grant.equals(session.lastReleased)
                ? new Reply(200, new Json().with("released", true))
                : Reply.problem(409, "not-holder");
    }

    /** A record decides the outcome, so a retry reports it even after the end of the session. */
    private Reply complete(Json fields) {
        Reply release = release(fields);
        boolean isCompleted = completionsOf(fields.string("name")).values().stream()
                .anyMatch(completion -> completion.token == fields.number("token"));
        return isCompleted || release.status == 200
                ? new Reply(200, new Json().with("released", true).with("completed", isCompleted))
                : release;
    }

    private void recordCompletion(Member holder) {
        var completion =
                new Completion(holder.runKey(), holder.token, holder.session.label, System.currentTimeMillis());
        var kept = completions.computeIfAbsent(holder.name(), _ -> new LinkedHashMap<>());
        kept.put(holder.runKey(), completion);
        if (kept.size() > COMPLETIONS_KEPT) {
            kept.pollFirstEntry();
        }
        for (Member waiter : List.copyOf(queue(holder.name()))) {
            if (waiter.token == 0 && waiter.runKey().equals(holder.runKey())) {
                waiter.completion = completion;
                endWait(waiter, "already-done", "already-done");
            }
        }
    }

    private @Nullable Completion completionOf(Json claim) {
        return completionsOf(claim.string("name")).get(claim.string("runKey"));
    }

    private Map<String, Completion> completionsOf(String name) {
        return completions.containsKey(name) ? completions.get(name) : Map.of();
    }

    private CompletableFuture<Reply> acquire(Json claim) {
        ServerSession session = sessions.get(claim.string("session"));
        if (session == null || session.isKept) {
            Completion completion = completionOf(claim);
            return CompletableFuture.completedFuture(
                    completion != null ? completion.reply() : Reply.problem(404, "session-expired"));
        }
        Object request = session.isStale(claim)
                ? null
                : session.requests.computeIfAbsent(claim.number("seq"), seq -> enqueue(session, claim));
        if (!(request instanceof Member member) || !member.name().equals(claim.string("name"))) {
            return CompletableFuture.completedFuture(Reply.problem(409, "request-stale"));
        }
        boolean isWaiting = member.token == 0 && member.rejection.isEmpty();
        return isWaiting ? await(member, claim) : CompletableFuture.completedFuture(outcome(member));
    }

    /** Returns the session's existing holder or waiter, if it has one for this lock. */
    private Member enqueue(ServerSession session, Json claim) {
        String name = claim.string("name");
        Member member = session.members.getOrDefault(name, new Member(session, claim));
        Completion completion = completionOf(claim);
        if (completion != null || !member.runKey().equals(claim.string("runKey"))) {
            var rejected = new Member(session, claim);
            rejected.completion = completion;
            rejected.rejection = completion != null ? "already-done" : "mode-conflict";
            return rejected;
        }
        if (queue(name).stream().anyMatch(other -> other.claim.number("permits") != member.claim.number("permits"))) {
            member.rejection = "mode-conflict";
        } else if (session.members.putIfAbsent(name, member) == null) {
            queues.computeIfAbsent(name, _ -> new ArrayList<>()).add(member);
            grant(name);
            if (member.token == 0 && claim.has("waitMs")) {
                record("queued", member, "");
            }
        }
        return member;
    }

    private CompletableFuture<Reply> await(Member waiter, Json claim) {
        waiter.deadline.cancel();
        waiter.reply.complete(Reply.problem(504, "outcome-unknown"));
        waiter.reply = new CompletableFuture<>();
        if (claim.has("holding")) {
            waiter.holding = claim.objects("holding");
        }
        if (claim.number("waitMs") == 0) {
            endWait(waiter, "withdrawn", "lock-held");
        } else if (claim.has("holding") && isDeadlocked(waiter)) {
            endWait(waiter, "withdrawn", "deadlock");
        } else if (claim.has("pollMs")) {
            waiter.deadline = scheduler.schedule(
                    claim.number("pollMs"), () -> waiter.reply.complete(new Reply(202, leaseOf(waiter.session))));
        } else {
            waiter.deadline =
                    scheduler.schedule(claim.number("waitMs"), () -> endWait(waiter, "timeout", "wait-timeout"));
        }
        return waiter.reply;
    }

    private Reply outcome(Member member) {
        if (member.completion != null) {
            return member.completion.reply();
        }
        if (member.token == 0) {
            Reply problem = Reply.problem(member.rejection.equals("session-expired") ? 404 : 409, member.rejection);
            if (member.rejection.equals("lock-held")) {
                problem.body.with("holders", describeHolders(member.name()));
            }
            return problem;
        }
        var body = new Json().with("expiresInMs", timeUntil(Math.min(member.session.expiresAt, member.endsAt)));
        if (member.endsAt != Millis.FOREVER && member.session.members.containsValue(member)) {
            body.with("holdEndsInMs", timeUntil(member.endsAt));
        }
        return new Reply(200, body.with("token", member.token));
    }

    /** Grants the lock to the longest prefix of its queue whose claims are compatible. */
    private void grant(String name) {
        List<Member> queue = queue(name);
        for (int i = holders(name).size(); i < queue.size() && queue.get(i).fits(queue.subList(0, i)); i++) {
            Member member = queue.get(i);
            member.token = ++lastToken;
            member.deadline.cancel();
            if (member.claim.has("maxHoldMs")) {
                endGrantAfter(member, member.claim.number("maxHoldMs"), "max-hold");
            }
            member.reply.complete(outcome(member));
            record("granted", member, "");
        }
    }

    /** Returns whether a waiter would still wait after every holder that can finish has released its lock. */
    private boolean isDeadlocked(Member waiter) {
        List<Member> stuck = queues.values().stream()
                .flatMap(List::stream)
                .filter(member -> member.token == 0)
                .toList();
        for (int count = 0; count != stuck.size(); stuck = blockedAmong(stuck)) {
            count = stuck.size();
        }
        return stuck.contains(waiter);
    }

    /** Returns the waiters that cannot be granted their locks while all of these waiters keep the locks they hold. */
    private List<Member> blockedAmong(List<Member> waiters) {
        Set<Grant> kept = new HashSet<>();
        waiters.forEach(waiter -> waiter.holding.forEach(held -> kept.add(Grant.of(held))));
        Set<String> blockedLocks = new HashSet<>();
        List<Member> blocked = new ArrayList<>();
        for (Member waiter : waiters) {
            List<Member> blockers = holders(waiter.name()).stream()
                    .filter(holder ->
                            kept.contains(holder.grant()) && !holder.session.revoked.containsKey(holder.token))
                    .toList();
            if (blockedLocks.contains(waiter.name()) || !waiter.fits(blockers)) {
                blockedLocks.add(waiter.name());
                blocked.add(waiter);
            }
        }
        return blocked;
    }

    private void end(ServerSession session, String reason) {
        sessions.remove(session.id);
        session.expiry.cancel();
        for (Member member : List.copyOf(session.members.values())) {
            if (member.token == 0) {
                endWait(member, reason, "session-expired");
            } else {
                endGrant(member, reason);
            }
        }
    }

    private void endWait(Member waiter, String reason, String rejection) {
        waiter.rejection = rejection;
        dequeue(waiter, "left", reason);
        waiter.reply.complete(outcome(waiter));
    }

    private void endGrantAfter(Member holder, long delay, String reason) {
        holder.deadline.cancel();
        holder.endsAt = scheduler.now() + delay;
        holder.deadline = scheduler.schedule(delay, () -> endGrant(holder, reason));
    }

    private void endGrant(Member holder, String reason) {
        holder.endsAt = scheduler.now();
        dequeue(holder, reason.equals("released") || reason.equals("session-ended") ? "released" : "expired", reason);
        if (holder.session.isKept && holder.session.members.isEmpty()) {
            end(holder.session, reason);
        }
    }

    private void dequeue(Member member, String type, String reason) {
        member.deadline.cancel();
        member.session.members.remove(member.name());
        queue(member.name()).remove(member);
        queues.remove(member.name(), List.of());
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
                        .with("label", member.session.label)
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
                        .with("label", holder.session.label)
                        .with("token", holder.token)
                        .with("value", holder.claim.string("value")))
                .toList();
    }
}
