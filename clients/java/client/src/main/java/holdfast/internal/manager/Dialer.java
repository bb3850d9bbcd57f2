package holdfast.internal.manager;

import static holdfast.internal.manager.Constants.clamp;

import holdfast.internal.manager.Action.Kind;
import holdfast.internal.manager.Event.Failure;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Selects the address and the kind of each dial, and spaces the dials while handshakes are unfinished. */
final class Dialer {
    List<Address> addresses = List.of();
    /** The unfinished dials, oldest first. */
    final List<Connection> pending = new CopyOnWriteArrayList<>();
    /** The address at which the current step has produced evidence about HTTP. Its next dial needs no delay. */
    @Nullable
    Address followUp;

    long lastDialAt;

    private final ConnectionManager.Options options;
    private final List<Action> actions;
    private long seed;
    private long jitter;
    private long lastId;
    private long uses;
    private boolean hasWarned;

    Dialer(ConnectionManager.Options options, List<Action> actions) {
        this.options = options;
        this.actions = actions;
        seed = options.seed();
    }

    /** Returns a number from 0 to 999, from the MINSTD generator. */
    long random() {
        seed = seed * 48_271 % Integer.MAX_VALUE;
        return seed % 1_000;
    }

    void setAddresses(List<String> names) {
        addresses = names.stream().map(this::findOrCreate).toList();
    }

    private Address findOrCreate(String name) {
        List<Address> known = addressesWhere(address -> address.name.equals(name));
        return known.isEmpty() ? new Address(name, random()) : known.get(0);
    }

    List<Address> addressesWhere(Predicate<Address> condition) {
        return addresses.stream().filter(condition).toList();
    }

    /** Puts an address last in the order of selection. */
    void demote(Address address) {
        address.usedAt = ++uses;
    }

    /** Called when the client leaves an address that works. Otherwise, it would use its ordered addresses in turn. */
    void restoreOrder() {
        if (options.isOrdered()) {
            addresses.forEach(address -> address.usedAt = 0);
        }
    }

    /** While a quorum works, one of this many addresses responds. Fewer unfinished dials indicate no overload. */
    int majority() {
        return Math.max(2, addresses.size() / 2 + 1);
    }

    /** Returns when the unfinished dials allow another. The first {@code quickDials} follow each other quickly. */
    long nextDialAt(int quickDials, long millisMin, long millisMax) {
        var regular = pending.stream().filter(dial -> !dial.isExtra).toList();
        int count = regular.size();
        if (count == 0) {
            return 0;
        }
        long slowSpacing = count == quickDials ? Constants.THIRD_DIAL : Constants.LATER_DIAL;
        long millis = clamp(count < quickDials ? Constants.SECOND_DIAL : slowSpacing, millisMin, millisMax);
        long time = regular.get(count - 1).dialedAt + millis + millis * jitter / 2_000;
        return count < Constants.DIALS_MAX ? time : Constants.NEVER;
    }

    /** Returns whether a stream may precede the next regular dial. Long handshakes indicate overload. */
    boolean mayDialEarly(long now) {
        var streams = pending.stream().filter(dial -> dial.kind == Kind.STREAM).toList();
        return !streams.isEmpty()
                && streams.size() <= majority()
                && now - streams.get(0).dialedAt < Constants.THIRD_DIAL
                && now - streams.get(streams.size() - 1).dialedAt >= Constants.SECOND_DIAL;
    }

    /** Selects the least recently used candidate, and prefers those without one of the avoided connections. */
    Optional<Address> select(long now, List<Address> candidates, Stream<Connection> avoided) {
        boolean isOrdered = options.isOrdered()
                || !options.canStream()
                || addresses.stream().anyMatch(address -> now < address.httpUntil);
        List<Address> inUse = avoided.map(connection -> connection.address).toList();
        return candidates.stream()
                .min(Comparator.<Address, Boolean>comparing(inUse::contains)
                        .thenComparingLong(address -> address.usedAt)
                        .thenComparingLong(address -> isOrdered ? 0 : address.rank));
    }

    /** Returns the kind of dial with which a client that has no working connection continues at this address. */
    Kind kindAt(long now, Address address) {
        if (!options.canStream() || now < address.httpUntil) {
            return Kind.HTTP;
        }
        boolean isFirstHanging = !address.hasStreamed && pending.stream().anyMatch(dial -> dial.address == address);
        boolean isSuspect = address.keepsFailing() || isFirstHanging || pending.size() >= 2;
        boolean mayProbe = options.canFallBack() && address.probeId == 0 && !address.wasProbedLast;
        return isSuspect && mayProbe ? Kind.PROBE : Kind.STREAM;
    }

    Connection dial(long now, Address address, Kind kind) {
        var dial = new Connection(++lastId, address, kind, now);
        pending.add(dial);
        lastDialAt = now;
        jitter = random();
        demote(address);
        address.wasProbedLast = kind == Kind.PROBE;
        actions.add(new Action.Dial(lastId, address.name, kind));
        return dial;
    }

    void opened(long now, Connection dial) {
        Address address = dial.address;
        pending.remove(dial);
        dial.openedAt = now;
        address.hasStreamed |= dial.kind == Kind.STREAM;
        if (dial.kind == Kind.PROBE && address.probeId == 0) {
            address.probeId = lastId;
            address.probeMillis = now - dial.dialedAt;
            followUp = address;
        }
    }

    /** Records a failed dial, or the end of an open connection. */
    void closed(long now, Connection connection, Failure failure, long confirmMillis) {
        Address address = connection.address;
        pending.remove(connection);
        demote(address);
        boolean isEvidence = connection.kind == Kind.STREAM && !connection.isStable && options.canFallBack();
        if (isEvidence && address.recordFailure(now, connection.id, failure, confirmMillis)) {
            fallBack(now, address, failure != Failure.UNAUTHENTICATED);
            // Plain HTTP starts at the first address.
            if (failure == Failure.REFUSED && !addresses.isEmpty() && addresses.get(0).usedAt == 0) {
                address.usedAt = 0;
                followUp = addresses.get(0);
            }
        }
    }

    /** Ends the dials that have timed out, and selects HTTP where a handshake takes much longer than a probe. */
    void expire(long now) {
        for (Connection dial : pending) {
            boolean isSuspect = dial.kind == Kind.STREAM && !dial.isHung && dial.address.servedHttpBefore(dial.id);
            if (now - dial.dialedAt >= Constants.DIAL_MAX) {
                cancel(dial);
            } else if (isSuspect && now - dial.dialedAt >= Constants.STABLE + 4 * dial.address.probeMillis) {
                dial.isHung = true;
                fallBack(now, dial.address, true);
            }
        }
    }

    void cancel(Connection dial) {
        pending.remove(dial);
        actions.add(new Action.Command(Action.Type.CLOSE, dial.id));
    }

    private void fallBack(long now, Address address, boolean shouldWarn) {
        address.useHttp(now);
        followUp = address;
        if (shouldWarn && !hasWarned) {
            hasWarned = true;
            actions.add(new Action.Fallback(address.name));
        }
    }
}
