package holdfast.internal.manager;

import static holdfast.internal.manager.Constants.NEVER;
import static holdfast.internal.manager.Constants.clamp;

import holdfast.internal.manager.Action.Kind;
import holdfast.internal.manager.Event.Failure;
import holdfast.internal.manager.Event.Load;
import holdfast.internal.manager.Event.NodeState;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides which connection carries a client's requests, and when to dial. It is a deterministic state machine without
 * I/O, clocks or timers: {@link #step} maps an event to actions, which a driver performs.
 */
public final class ConnectionManager {
    // The faults of a connection. Their sum orders connections from best to worst.
    private static final int SLOW = 1;
    private static final int NOT_READY = 2;
    private static final int SILENT = 4;

    /** The seed is positive, and less than {@link Integer#MAX_VALUE}. */
    public record Options(boolean canStream, boolean canFallBack, boolean keepsSpare, boolean isOrdered, long seed) {}

    private final Options options;
    private final List<Action> actions = new ArrayList<>();
    private final Dialer dialer;
    private final Backoff connecting = new Backoff();
    private final Backoff replacing = new Backoff();
    private final Backoff rerouting = new Backoff();
    private final Backoff following = new Backoff();
    private final Backoff searching = new Backoff();
    private final Backoff upgrading = new Backoff();
    private @Nullable Connection active;
    private @Nullable Connection spare;
    private Load load = new Load(0, 0, 0, 0, 0, false, false, 0, NEVER, NEVER, NEVER, 0, List.of());
    private boolean isRenewingInBulk;
    /** Whether the last switch left a connection whose pong took longer than a whole handshake. */
    private boolean wasBroken;

    private String leader = "";
    /** The leader at the latest acquire. */
    private String followed = "";
    /** Whether the latest acquire came within {@link Constants#REPEAT} of the one before. */
    private boolean wasRepeated;
    /** The manager's time excludes pauses of the process, which would otherwise look like a slow node. */
    private long now;
    /** How long the active connection has left a request unanswered. */
    private long stalledMillis;

    /** The duration of the handshake with which the client last connected. */
    private long handshakeMillis;

    private long steppedAt = NEVER;
    private long tickedAt;
    private long usedAt = -NEVER;
    private long acquiredAt = -NEVER;
    private long activity;
    private long raisedTimeoutMillis;
    private long raisedAt;
    private long switchedAt = -NEVER;
    private long resentAt = -NEVER;
    private long faultySince = NEVER;
    private long newWaitAt = -NEVER;
    private long lateSince = -NEVER;
    private long lateAt = -NEVER;
    private long failedOverAt = -NEVER;
    private long unconfirmedSince = NEVER;

    public ConnectionManager(Options options) {
        this.options = options;
        dialer = new Dialer(options, actions);
        searching.jitter = dialer.random();
        upgrading.jitter = searching.jitter;
    }

    /** Returns the interval at which the manager needs ticks, or {@link Constants#NEVER}. */
    public long tickMillis() {
        boolean isUnsettled = active == null ? hasWork() : active.awaitsPong || unconfirmedSince != NEVER;
        if (load.requests() > 0 || isUnsettled || (load.hasProgress() && isBusy())) {
            return requestTickMillis();
        }
        return active == null && spare == null && dialer.pending.isEmpty() ? NEVER : Constants.QUIET_TICK;
    }

    /** Returns the interval of ticks while a request is pending. */
    public long requestTickMillis() {
        return isBusy() ? Constants.BUSY_TICK : Constants.TICK;
    }

    /** Returns whether the client takes locks repeatedly, so that another acquire is likely. */
    public boolean isRepeating() {
        return wasRepeated && now - acquiredAt < Constants.REPEAT;
    }

    /** Returns the age at which an unfinished dial counts as hanging. It is short if a caller's deadline is near. */
    public long hangMillis() {
        return load.deadlineMillis() < 2 * Constants.THIRD_DIAL ? Constants.TIMEOUT : Constants.THIRD_DIAL;
    }

    /** Applies an event at a time of a monotonic clock. */
    public List<Action> step(long time, Event event) {
        if (time - steppedAt >= Constants.BACKOFF_RESET) {
            resetFailover();
        }
        now += clamp(time - steppedAt, 0, tickMillis() + Constants.TICK);
        steppedAt = time;
        actions.clear();
        dialer.followUp = null;
        apply(event);
        dialer.expire(now);
        monitor(active);
        monitor(spare);
        selectActive();
        retry();
        closeSurplus();
        dial();
        return List.copyOf(actions);
    }

    // Events

    private void apply(Event event) {
        if (event instanceof Event.Addresses addresses) {
            dialer.setAddresses(addresses.names());
        } else if (event instanceof Load latest) {
            tick(latest);
        } else if (event instanceof Event.OfConnection change) {
            connections().filter(each -> each.id == change.id()).findFirst().ifPresent(each -> apply(change, each));
        }
    }

    private void apply(Event.OfConnection event, Connection connection) {
        if (event instanceof Event.Opened opened) {
            opened(connection, opened.state());
        } else if (event instanceof Event.NodeChanged changed) {
            connection.state = changed.state();
        } else if (event instanceof Event.Closed closed) {
            closed(connection, closed.failure());
        } else if (event instanceof Event.Outdated) {
            connection.isOutdated = true;
        } else if (event instanceof Event.Pong) {
            connection.awaitsPong = false;
            connection.pongMillis = now - connection.pingedAt;
            connection.respondedAt = now;
        } else if (event instanceof Event.Failing && (connection.kind == Kind.HTTP || hasCaller())) {
            // Renewals alone do not count: an election fails those of every client, and must not move them all.
            connection.failedAt = now;
        }
    }

    private void tick(Load latest) {
        long elapsed = now - tickedAt;
        tickedAt = now;
        // A wait that is only resent keeps its age.
        if (latest.waits() > load.waits() || (latest.hasNewWait() && latest.hasProgress())) {
            newWaitAt = now;
        }
        load = latest;
        isRenewingInBulk = load.renewals() >= (isRenewingInBulk ? 1 : Constants.BULK_RENEWALS);
        if (load.hasProgress() && active != null) {
            active.recordResponse(now, stalledMillis);
        }
        // A lease also runs out while the process is paused, so a lease at risk gets no allowance for a late tick.
        boolean isLeaseAtRisk = load.leaseMillis() < load.ttlMillis() / 3;
        long counted = isLeaseAtRisk ? elapsed : Math.min(elapsed, requestTickMillis() + Constants.BUSY_TICK);
        stalledMillis = Math.min(load.oldestMillis(), stalledMillis + counted);
        if (stalledMillis > Constants.TIMEOUT) {
            lateSince = now - lateAt < Constants.BACKOFF_RESET ? lateSince : now;
            lateAt = now;
        }
        long gain = load.hasProgress() ? Constants.ACTIVITY : 0;
        activity = Math.min(Math.max(activity - elapsed, 0) + gain, Constants.ACTIVITY_MAX);
        if (hasWork() || load.hasProgress()) {
            usedAt = now;
        }
        if (load.acquires() > 0) {
            wasRepeated = load.acquires() > 1 || now - acquiredAt < Constants.REPEAT;
            acquiredAt = now;
            followed = active == null ? "" : active.state.leader();
        }
        if (load.hasProgress() || load.waits() == 0) {
            unconfirmedSince = NEVER;
        }
        if (load.hasNewWait() && load.waits() > 0) {
            unconfirmedSince = Math.min(unconfirmedSince, now);
        }
        if (spare != null) {
            spare.isDrained = !load.undrained().contains(spare.id);
        }
    }

    /** A new connection starts as the spare. */
    private void opened(Connection opened, NodeState state) {
        dialer.opened(now, opened);
        if (opened.kind == Kind.PROBE) {
            return;
        }
        opened.state = state;
        // A dial for the leader that identifies an address's node has narrowed the search, so the next has no delay.
        boolean isDiscovery = opened.address.node.isEmpty() && !state.node().isEmpty();
        if (isDiscovery && opened.dialedAt == following.since) {
            following.since = -NEVER;
        }
        opened.address.node = state.node();
        if (active == null) {
            handshakeMillis = now - opened.dialedAt;
            raiseTimeout(handshakeMillis); // A slow handshake predicts slow responses.
        }
        if ((spare != null && faultsOf(opened) > faultsOf(spare)) || isRedundant(opened)) {
            discard(opened);
            return;
        }
        if (spare != null) {
            discard(spare);
        }
        spare = opened;
    }

    private void closed(Connection connection, Failure failure) {
        if (connection == active && hasWork()) {
            failedOverAt = now;
        }
        forget(connection);
        dialer.closed(now, connection, failure, Math.min(Constants.FALLBACK, load.leaseMillis() / 2));
        if (failure == Failure.FAILED && !hasWork()) {
            dialer.restoreOrder(); // A node closes a stream that stays idle.
        }
    }

    // Derived state

    /** Returns the open connections and the unfinished dials. */
    private Stream<Connection> connections() {
        return Stream.concat(Stream.of(active, spare).filter(Objects::nonNull), dialer.pending.stream());
    }

    private boolean hasWork() {
        return load.sessions() + load.waits() + load.requests() > 0;
    }

    private boolean isBusy() {
        return activity >= Constants.BUSY;
    }

    /** Returns when a late response last indicated an overload. A delay that persists is the client's usual one. */
    private long loadedAt() {
        return !isBusy() && now - lateSince < Constants.BACKOFF_MAX ? lateAt : -NEVER;
    }

    /** Returns whether the application awaits a response. Otherwise only the leases limit the response time. */
    private boolean hasCaller() {
        return load.requests() > load.renewals() || load.waits() > 0 || isBusy();
    }

    /** Limits a timeout to a fraction of the TTL. Adds the time to resend all pending requests, and the allowance. */
    private long scaled(long millis, int ttlDivisor) {
        long millisMax = Math.min(Constants.TIMEOUT_MAX, load.ttlMillis() / ttlDivisor);
        long perWait = active != null && active.kind == Kind.HTTP ? Constants.HTTP_WAIT : 1;
        long backlogMax = load.ttlMillis() / 6;
        long backlog = Math.min(load.requests() + load.waits() * perWait, backlogMax);
        // A lease must leave time to try further nodes.
        long allowance = Math.min(load.allowanceMillis(), load.leaseMillis() / 2);
        return Math.min(Math.min(millis, millisMax) + backlog + allowance, millisMax + backlogMax);
    }

    private long decayedTimeoutMillis() {
        return raisedTimeoutMillis >> Math.min((now - raisedAt) / Constants.TIMEOUT_HALF_LIFE, 30);
    }

    /** If both nodes usually respond slowly, the cluster is loaded, and a switch would only add to the load. */
    private long busyTimeoutMillis() {
        // Trying the spare is cheap for a single call, but not for many.
        if (isOnLeader() && load.requests() - load.renewals() + load.waits() > 1) {
            return Constants.TIMEOUT;
        }
        long usual = active == null || spare == null ? 0 : Math.min(active.usualMillis(now), spare.usualMillis(now));
        return clamp(8 * usual, Constants.BUSY_TIMEOUT, Constants.TIMEOUT);
    }

    private long baseTimeoutMillis() {
        return Math.max(isBusy() ? busyTimeoutMillis() : Constants.TIMEOUT, decayedTimeoutMillis());
    }

    /** Duplicates would slow an overloaded cluster further, so renewals alone may use much of a lease. */
    private long renewalMillis() {
        // A node that still responds is probably loaded, and must not lose all of its long waiters at once.
        boolean hasResponded = active != null && now - active.respondedAt < stalledMillis + Constants.PING;
        long waiterMillis = hasResponded ? waitDelayMillis() : 0;
        long max = load.waits() == 0 || isRenewingInBulk ? Constants.RENEWAL_MAX : waiterMillis;
        return load.renewals() > 0 && load.requests() == load.renewals() ? Math.min(load.leaseMillis() / 2, max) : 0;
    }

    /** The acceptable delay for waiters, which grows with the age of the newest wait. */
    private long waitDelayMillis() {
        return Math.min((now - newWaitAt) / 4, Constants.WAIT_PING_MAX);
    }

    /** Frequent pings from a whole fleet would keep an overloaded node from ever catching up. */
    private long repeatedPingMillis() {
        return clamp(load.oldestMillis(), Constants.PING, scaled(NEVER, 4));
    }

    private long timeoutMillis() {
        return Math.max(renewalMillis(), scaled(hasCaller() ? baseTimeoutMillis() : NEVER, 6));
    }

    /** Over HTTP, each resent request opens a socket, which can sustain the slowness that caused the resend. */
    private long httpDelayMillis() {
        boolean isHttp = active != null && active.kind == Kind.HTTP;
        return isHttp && replacing.attempts >= Constants.QUICK_DIALS_MAX ? Constants.HTTP_REPLACE : 0;
    }

    private void raiseTimeout(long millis) {
        raisedTimeoutMillis = clamp(millis, decayedTimeoutMillis(), Constants.TIMEOUT_MAX);
        raisedAt = now;
    }

    /** Follows a broken connection or a long pause. Neither is evidence of load. */
    private void resetFailover() {
        raisedTimeoutMillis = 0;
        replacing.attempts = 0;
        wasBroken = false;
    }

    /** Whether the spare would only forward requests to the active node. */
    private boolean isOnLeader() {
        return active != null && spare != null && active.reaches(spare.state.leader());
    }

    /** After a failover, a late response probably indicates load, to which a switch would add. */
    private boolean toleratesDelay(Connection connection) {
        boolean isHolder = connection.kind == Kind.STREAM && load.sessions() > 0 && !isBusy();
        boolean hasFailedOver = now - failedOverAt < Constants.BACKOFF_MAX;
        // A load balancer can select the same node again, so the lease must leave time for several dials.
        long dialsMillis = 3 * Constants.DIALS_MAX * Constants.SECOND_DIAL / 2;
        boolean hasReserve = load.leaseMillis() >= clamp(dialsMillis, load.ttlMillis() / 5, load.ttlMillis() / 3);
        // The limit leaves time for a switch before a call's deadline, and before the cluster expires a session.
        return isHolder && hasFailedOver && hasReserve && 2 * stalledMillis <= 3 * scaled(NEVER, 3);
    }

    /** A leader that completes other requests over a working link is loaded, and a switch would add to its load. */
    private boolean isOverdue(Connection connection) {
        long pongMillis = connection.awaitsPong ? now - connection.pingedAt : connection.pongMillis;
        boolean mayWait = isOnLeader() && load.leaseMillis() >= load.ttlMillis() / 6;
        long quietMillis = mayWait ? Math.max(now - connection.measuredAt, pongMillis) : NEVER;
        return !toleratesDelay(connection) && Math.min(stalledMillis, quietMillis) > timeoutMillis();
    }

    /** Whether a response is so late that pings must show which connections work at all, before a switch is due. */
    private boolean isInDoubt(Connection connection) {
        boolean isPostponed = toleratesDelay(connection) && stalledMillis <= scaled(NEVER, 6);
        return 2 * stalledMillis > timeoutMillis() && !isPostponed;
    }

    private int faultsOf(Connection connection) {
        boolean isOverdue = connection == active ? isOverdue(connection) : !connection.isDrained;
        boolean isSlow = isOverdue || now - connection.failedAt < Constants.FAILING;
        long timeout = load.waits() > 0 ? scaled(baseTimeoutMillis(), 6) : timeoutMillis();
        long pongMillis = Math.max(timeout, scaled(Constants.PING, 6));
        boolean isSilent = connection.awaitsPong && silentMillisOf(connection) > pongMillis;
        return (isSlow ? SLOW : 0) + (connection.state.isReady() ? 0 : NOT_READY) + (isSilent ? SILENT : 0);
    }

    private long silentMillisOf(Connection connection) {
        return now - Math.max(connection.openedAt, Math.max(connection.pingedAt, connection.respondedAt));
    }

    /** A second connection to the active node is useful only if the first may be broken. */
    private boolean isRedundant(Connection connection) {
        String node = connection.state.node();
        return active != null
                && !node.isEmpty()
                && node.equals(active.state.node())
                && !active.awaitsPong
                && !active.isOutdated;
    }

    /** Only an acquire starts a move, so an election does not move a whole fleet at once. */
    private boolean needsLeader() {
        boolean isDue = wasRepeated && now - acquiredAt < Constants.FOLLOW;
        return isDue && !leader.isEmpty() && leader.equals(followed) && active != null && !active.reaches(leader);
    }

    private boolean mayFollowLeader() {
        long firstMillis = isBusy() ? Constants.BUSY_LEADER : Constants.LEADER;
        return needsLeader() && now - following.since >= following.delay(1, firstMillis, Constants.BACKOFF_MAX);
    }

    /** Without node IDs, only another address is known to reach another node. */
    private boolean mayReachOtherNode(Address address) {
        return active == null || !active.state.node().isEmpty() || address != active.address;
    }

    private boolean hasGoodSpare() {
        return spare != null && faultsOf(spare) < NOT_READY && mayReachOtherNode(spare.address);
    }

    // Decisions, in the order of a step

    private void monitor(@Nullable Connection stream) {
        if (stream == null || stream.kind != Kind.STREAM) {
            return;
        }
        if (stream.awaitsPong) {
            if (silentMillisOf(stream) >= Constants.SILENT_MAX + timeoutMillis()) {
                actions.add(new Action.Command(Action.Type.CLOSE, stream.id));
                closed(stream, Failure.FAILED);
            }
            return;
        }
        if (!stream.isStable && stream.respondedAt >= stream.openedAt && now - stream.openedAt >= Constants.STABLE) {
            stream.isStable = true;
            stream.address.clearEvidence();
            dialer.addresses.forEach(address -> address.probeId = 0);
        }
        // A late pong indicates an overload, which frequent pings from a fleet would sustain.
        if (now - stream.pingedAt < Math.min(Constants.PING_SPACING * stream.pongMillis, Constants.SILENT_MAX)) {
            return;
        }
        long interval = 2 * stream.state.idleMillis() / 3;
        // Most new waits are granted at once, and a renewal confirms the others.
        if (stream == active && load.waits() > 0 && unconfirmedSince == NEVER) {
            interval = Math.min(interval, Math.max(waitDelayMillis(), Constants.PING));
        }
        boolean isInDoubt = active != null
                && isInDoubt(active)
                && now - stream.pingedAt >= repeatedPingMillis()
                && (stream == active || now > Math.max(stream.openedAt, stream.respondedAt));
        if (isInDoubt || silentMillisOf(stream) >= interval) {
            stream.awaitsPong = true;
            stream.pingedAt = now;
            actions.add(new Action.Command(Action.Type.PING, stream.id));
        }
    }

    private void selectActive() {
        if (active == null) {
            if (spare != null) {
                activate(spare, Action.Type.SWITCH);
            }
            return;
        }
        if (!active.state.leader().equals(leader)) {
            leader = active.state.leader();
            following.attempts = 0;
            active.measuredAt = -NEVER; // The former leader may have caused the slow responses.
            if (spare != null) {
                spare.measuredAt = -NEVER;
            }
        }
        int faults = faultsOf(active);
        if (faults > 0) {
            faultySince = Math.min(faultySince, now);
        } else if (load.requests() == 0 || (load.hasProgress() && tickedAt > switchedAt)) {
            if (wasBroken) {
                resetFailover();
            }
            faultySince = NEVER;
        }
        if (spare == null || spare.awaitsPong || spare.isOutdated) {
            return;
        }
        int spareFaults = faultsOf(spare);
        boolean isUpgrade = active.kind == Kind.HTTP && spare.kind == Kind.STREAM;
        // The backoff of dials already limits the switches to new connections.
        boolean isNew = spare.openedAt == now;
        boolean maySwitch = isNew || now - switchedAt >= scaled(baseTimeoutMillis(), 6);
        boolean isReplacement = isNew && spareFaults == 0 && faultySince != NEVER;
        if ((spareFaults < faults && maySwitch) || isReplacement) {
            raiseTimeout(2 * baseTimeoutMillis());
            switchedAt = now;
            failedOverAt = now;
            wasBroken = active.awaitsPong && active.pingedAt <= spare.dialedAt;
            if (active.reaches(leader)) {
                following.record(now, dialer.random());
            }
            activate(spare, Action.Type.SWITCH);
        } else if (spareFaults <= faults && (active.isOutdated || isUpgrade)) {
            activate(spare, faults > 0 ? Action.Type.SWITCH : Action.Type.MOVE);
        } else if (spareFaults + faults == 0 && spare.reaches(leader) && (isNew ? needsLeader() : mayFollowLeader())) {
            following.record(now, dialer.random());
            activate(spare, Action.Type.MOVE);
            dialer.restoreOrder();
        }
    }

    private void activate(Connection next, Action.Type type) {
        spare = active;
        active = next;
        stalledMillis = 0;
        actions.add(new Action.Command(type, next.id));
        if (next.kind == Kind.HTTP && load.waits() > 0) {
            unconfirmedSince = now; // An HTTP connection can open without a response from its node.
        }
        for (Connection dial : dialer.pending) {
            if (dial.kind == Kind.HTTP && dial.address == next.address) {
                dialer.cancel(dial); // Each of these dials would cause another resend to the same server.
            }
        }
        if (spare != null) {
            spare.isDrained = false;
            dialer.demote(spare.address);
            if (isTemporary(spare)) {
                discard(spare);
            }
        }
    }

    private boolean isTemporary(Connection second) {
        return second.kind == Kind.HTTP || !options.keepsSpare();
    }

    private void retry() {
        if (active == null) {
            return;
        }
        long resendMillis = Math.max(Math.max(renewalMillis(), httpDelayMillis()), scaled(NEVER, 4));
        if (Math.min(stalledMillis, now - resentAt) > resendMillis && !toleratesDelay(active)) {
            resentAt = now;
            actions.add(new Action.Resend(resendMillis / 2));
        }
        // A slow node looks like a held lock. Only a request with a prompt response distinguishes them.
        if (now - unconfirmedSince >= Constants.CONFIRM_WAIT) {
            unconfirmedSince = NEVER;
            if (load.requests() == 0) {
                actions.add(new Action.Renew());
            }
        }
    }

    /** Whether the client leaves a node that is not ready. Without work, it needs no replacement. */
    private boolean isAbandoned(Connection connection) {
        return !connection.state.isReady() && !hasWork();
    }

    private void closeSurplus() {
        boolean isIdle = now - usedAt >= Constants.SPARE_IDLE || (spare != null && isAbandoned(spare));
        boolean isHealthy = active != null && faultySince == NEVER && !active.isOutdated;
        boolean isStreaming = active != null && active.kind == Kind.STREAM;
        if (spare != null && (isIdle || spare.isOutdated || isRedundant(spare) || (isTemporary(spare) && isHealthy))) {
            discard(spare);
        }
        boolean isKept = now - usedAt < Constants.IDLE || (isStreaming && isRepeating());
        if (active != null && (!isKept || isAbandoned(active))) {
            discard(active);
            dialer.restoreOrder();
        }
        boolean isComplete = isStreaming && !needsLeader() && (hasGoodSpare() || !options.keepsSpare());
        for (Connection dial : dialer.pending) {
            if (isHealthy && (isComplete || dial.kind != Kind.STREAM)) {
                dialer.cancel(dial);
            }
        }
    }

    private void discard(Connection connection) {
        forget(connection);
        actions.add(new Action.Command(Action.Type.DRAIN, connection.id));
    }

    private void forget(Connection connection) {
        active = connection == active ? null : active;
        spare = connection == spare ? null : spare;
    }

    /** Starts at most one dial, for the most urgent reason. */
    private void dial() {
        boolean needsReplacement = active != null && hasWork() && (faultySince != NEVER || active.isOutdated);
        boolean needsSearch = active != null && needsSearch(active);
        boolean isHttp = active != null && active.kind == Kind.HTTP;
        connecting.update(now, active == null && hasWork(), Constants.CONNECT_MAX);
        replacing.update(now, needsReplacement, Constants.BACKOFF_RESET);
        rerouting.update(now, needsSearch, Constants.BACKOFF_RESET);
        following.update(now, needsLeader(), isBusy() ? Constants.BACKOFF_RESET : Constants.REPEAT);
        searching.updateDeferred(now, needsSearch && !isHttp);
        upgrading.updateDeferred(now, needsSearch && isHttp);
        if (active == null) {
            dialUrgently(connecting, hasWork() ? connectDelay() : NEVER);
        } else if (needsReplacement) {
            dialUrgently(replacing, replaceDelay(active));
            if (needsSearch && !isHttp) {
                dialExtra(active);
            }
        } else if (!dialLeader() && needsSearch) {
            search(active);
        }
    }

    private boolean needsSearch(Connection current) {
        return current.kind == Kind.HTTP
                ? options.canStream() && now - usedAt < Constants.SPARE_IDLE
                : options.keepsSpare() && !hasGoodSpare() && (load.sessions() > 0 || isBusy());
    }

    /** Returns the longest delay of a dial that a request depends on. */
    private long urgentMillis() {
        return clamp(load.leaseMillis() / 2, Constants.SECOND_DIAL, Constants.TIMEOUT_MAX);
    }

    private long connectDelay() {
        long sessionMillisMax = clamp(load.leaseMillis() / 4, Constants.SECOND_DIAL, Constants.SESSION_CONNECT_MAX);
        long millisMax = load.sessions() > 0 ? sessionMillisMax : Constants.CONNECT_MAX;
        long quickDials = clamp(dialer.addresses.size(), 2, Constants.QUICK_DIALS_MAX);
        boolean isInGracePeriod = load.waits() > 0 && connecting.attempts < quickDials + Constants.WAITER_DIALS;
        return connecting.delay(quickDials, Constants.CONNECT, isInGracePeriod ? Constants.SECOND_DIAL : millisMax);
    }

    /** Returns {@link Constants#NEVER} if a dial would not help now. */
    private long replaceDelay(Connection current) {
        int faults = faultsOf(current);
        int spareFaults = spare == null ? SILENT : faultsOf(spare);
        if (spareFaults >= SILENT || (spareFaults >= NOT_READY && faults < NOT_READY)) {
            long millisMax = faults == NOT_READY ? Constants.BACKOFF_MAX : Math.max(urgentMillis(), httpDelayMillis());
            return faults == 0 && !current.isOutdated ? NEVER : replacing.delay(1, Constants.REPLACE, millisMax);
        }
        // A fault of two nodes is probably a fault of the cluster, which more connections would make worse.
        long millis = scaled(NEVER, 4);
        long firstMillis = Math.min(millis + millis * searching.jitter / 2_000, load.leaseMillis());
        // An expired lease is no longer at risk.
        long millisMax = clamp(load.leaseMillis() == 0 ? NEVER : load.leaseMillis(), millis / 2, Constants.BACKOFF_MAX);
        return now - faultySince < firstMillis ? NEVER : replacing.delay(0, millis, millisMax);
    }

    private void dialUrgently(Backoff backoff, long delayMillis) {
        if (delayMillis == NEVER) {
            return;
        }
        // When a whole fleet reconnects, each extra handshake delays another holder's first.
        boolean isReconnecting = active == null && !hasCaller() && dialer.pending.size() == 1;
        long spacingMin = isReconnecting ? scaled(NEVER, 4) : 0;
        long spacingMax = load.sessions() > 0 ? urgentMillis() : NEVER;
        long dueMillis = dialer.nextDialAt(hasCaller() ? dialer.majority() : 2, spacingMin, spacingMax) - now;
        boolean isEarly = load.deadlineMillis() < dueMillis && dialer.mayDialEarly(now);
        if (dialer.followUp != null) {
            dialer.dial(now, dialer.followUp, dialer.kindAt(now, dialer.followUp));
        } else if (now - backoff.since >= delayMillis && (dueMillis <= 0 || isEarly)) {
            // After one round, the addresses in use get their turn: only their connections may be broken.
            Stream<Connection> avoided = backoff.attempts < dialer.addresses.size() - 1 ? connections() : Stream.of();
            dialer.select(now, dialer.addresses, avoided).ifPresent(address -> {
                backoff.record(now, dialer.random());
                dialer.dial(now, address, isEarly ? Kind.STREAM : dialer.kindAt(now, address)).isExtra = isEarly;
            });
        }
    }

    private boolean dialLeader() {
        if (!mayFollowLeader() || (spare != null && spare.reaches(leader))) {
            return false;
        }
        if (now - loadedAt() < Constants.LATER_DIAL) {
            return false; // The handshakes of a fleet would sustain an overload.
        }
        var known = dialer.addressesWhere(address -> address.name.equals(leader) || address.node.equals(leader));
        var candidates = new ArrayList<>(known.isEmpty() ? dialer.addressesWhere(each -> each.node.isEmpty()) : known);
        connections().forEach(connection -> candidates.remove(connection.address));
        return dialStream(following, candidates);
    }

    /** Looks for a spare, or for a stream to replace plain HTTP. The random delay spreads the dials of a fleet. */
    private void search(Connection current) {
        boolean isUpgrade = current.kind == Kind.HTTP;
        Backoff backoff = isUpgrade ? upgrading : searching;
        long spread = isUpgrade ? Constants.FALLBACK : Math.min(Constants.SEARCH_SPREAD_MAX, 2 * load.ttlMillis() / 3);
        long delay = backoff.delay(0, Constants.SEARCH, Constants.BACKOFF_MAX) + spread * backoff.jitter / 1_000;
        if (now - Math.max(backoff.since, loadedAt()) >= delay
                && dialer.pending.stream().allMatch(dial -> now - dial.dialedAt >= Constants.LATER_DIAL)) {
            dialStream(backoff, dialer.addressesWhere(address -> isUpgrade || mayReachOtherNode(address)));
        }
    }

    /**
     * Makes a few extra dials for a client without a spare, because a load balancer can send several dials in a row to
     * the faulty node. With three addresses, consecutive dials already reach different nodes.
     */
    private void dialExtra(Connection current) {
        boolean mayBeBalanced =
                dialer.addresses.size() < 3 && !current.state.node().isEmpty();
        if (!mayBeBalanced || spare != null || current.isOutdated || faultsOf(current) == NOT_READY) {
            return;
        }
        if (Math.max(rerouting.attempts, searching.attempts) >= Constants.EXTRA_DIALS) {
            return; // After as many futile searches, there is probably no other node.
        }
        boolean isPongLate = current.awaitsPong && now - current.pingedAt >= Constants.SECOND_DIAL;
        if (!dialer.pending.isEmpty() && !isPongLate) {
            return; // If the node responds to pings, an unfinished handshake indicates load.
        }
        long millis = Math.max(Math.max(Constants.SECOND_DIAL, scaled(NEVER, 20)), handshakeMillis);
        if (now - dialer.lastDialAt >= rerouting.delay(0, millis, millis)) {
            rerouting.record(now, dialer.random());
            dialer.dial(now, current.address, Kind.STREAM).isExtra = true;
        }
    }

    private boolean dialStream(Backoff backoff, List<Address> candidates) {
        var address = dialer.select(now, candidates, connections().filter(each -> each.kind == Kind.STREAM));
        if (address.isEmpty() || now < dialer.nextDialAt(2, 0, NEVER)) {
            return false;
        }
        backoff.record(now, dialer.random());
        dialer.dial(now, address.get(), Kind.STREAM);
        return true;
    }
}
