package holdfast.internal;

import holdfast.Diagnosis;
import holdfast.LockLostException.Reason;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.StringJoiner;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * What the client has observed since the start of a lease that is now lost.
 *
 * @param silent the addresses that were tried, if nothing has arrived on any connection for half of the TTL
 * @param notice the latest revocation notice, or an empty object
 * @param expiry the {@code session-expired} problem, if a node returned it before the lease ran out
 */
record LossFacts(
        Claim claim,
        Reason reason,
        long sinceRenewal,
        long pause,
        SortedMap<String, Fault> faults,
        List<String> silent,
        boolean hasOpenStream,
        boolean isRenewalPending,
        Json notice,
        @Nullable Json expiry) {
    private static final int MAX_LISTED = 5;

    private record Result(
            String cause,
            String detail,
            Duration sinceRenewal,
            Duration pause,
            Map<String, String> failures,
            String by,
            String reason)
            implements Diagnosis {}

    /** Applies the first rule that matches. */
    Diagnosis diagnose() {
        if (reason == Reason.FREED || (expiry != null && expiry.has("forceRelease"))) {
            return result("force-released", "force-released" + quoted(" by ", "by") + quoted(": ", "reason"));
        } else if (reason == Reason.MAX_HOLD) {
            return result("max-hold", "it reached its maximum hold of " + seconds(claim.maxHold()));
        } else if (2 * pause >= claim.ttl()) {
            String ttl = ", and the TTL is " + seconds(claim.ttl());
            return result("paused", "this process was paused or blocked for " + seconds(pause) + ttl);
        } else if (reason == Reason.NO_PROGRESS) {
            long timeout = claim.options().progress().map(Millis::of).orElse(0L);
            return result("no-progress", "its work reported no progress within " + seconds(timeout));
        } else if (has(Fault.Kind.CREDENTIALS)) {
            return result("credentials", "the client's credentials were rejected" + list());
        } else if (expiry != null) {
            return result("unknown", "the cluster ended its session, and the cause is unknown");
        } else if (has(Fault.Kind.NO_LEADER)) {
            return unrenewed("no-leader", "and a node reported that it had no leader");
        } else if (!has(Fault.Kind.SLOW) && (!silent.isEmpty() || (has(Fault.Kind.UNREACHABLE) && !hasOpenStream))) {
            silent.forEach(address -> faults.putIfAbsent(address, Fault.NO_RESPONSE));
            return unrenewed("unreachable", "and no node was reachable");
        } else if (isRenewalPending || !faults.isEmpty()) {
            return unrenewed("slow", "because responses were late or missing");
        }
        return unrenewed("unknown", "and the cause is unknown");
    }

    private boolean has(Fault.Kind kind) {
        return faults.values().stream().anyMatch(fault -> fault.kind() == kind);
    }

    private String forceRelease(String field) {
        if (reason == Reason.FREED) {
            return notice.string(field);
        }
        return expiry == null ? "" : expiry.object("forceRelease").string(field);
    }

    private String quoted(String prefix, String field) {
        return forceRelease(field).isEmpty() ? "" : prefix + Json.quote(forceRelease(field));
    }

    private Diagnosis unrenewed(String cause, String clause) {
        return result(cause, "no renewal succeeded for " + seconds(sinceRenewal) + ", " + clause + list());
    }

    private Diagnosis result(String cause, String detail) {
        var failures = new TreeMap<String, String>();
        faults.forEach((node, fault) -> failures.put(node, fault.text()));
        return new Result(
                cause,
                detail,
                Duration.ofMillis(sinceRenewal),
                Duration.ofMillis(pause),
                Collections.unmodifiableMap(failures),
                forceRelease("by"),
                forceRelease("reason"));
    }

    private String list() {
        var nodesByText = new LinkedHashMap<String, String>();
        faults.entrySet().stream()
                .limit(MAX_LISTED)
                .forEach(each -> nodesByText.merge(each.getValue().text(), each.getKey(), (a, b) -> a + ", " + b));
        var list = new StringJoiner("; ", " (", ")").setEmptyValue("");
        nodesByText.forEach((text, nodes) -> list.add(nodes + ": " + text));
        return list.toString();
    }

    private static String seconds(long millis) {
        BigDecimal rounded = BigDecimal.valueOf(millis, 3).setScale(1, RoundingMode.HALF_UP);
        return rounded.stripTrailingZeros().toPlainString() + " s";
    }
}
