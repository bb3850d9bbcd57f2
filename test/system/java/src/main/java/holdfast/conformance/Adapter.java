package holdfast.conformance;

import static java.nio.charset.StandardCharsets.UTF_8;

import holdfast.ClosedException;
import holdfast.Diagnosis;
import holdfast.Holder;
import holdfast.HoldfastClient;
import holdfast.HoldfastLock;
import holdfast.LockEvent;
import holdfast.LockLostException;
import holdfast.LockOptions;
import holdfast.RejectedException;
import holdfast.UnavailableException;
import holdfast.internal.gson.JsonArray;
import holdfast.internal.gson.JsonElement;
import holdfast.internal.gson.JsonObject;
import holdfast.internal.gson.JsonParser;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryType;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import java.util.logging.Handler;
import java.util.logging.LogRecord;
import java.util.logging.Logger;

/**
 * The conformance adapter for the Java client. test/support/adapters/Adapter.ts defines the protocol. This program
 * depends only on the client's jar, including its copy of Gson.
 */
public final class Adapter {
    private static final Logger LOGGER = Logger.getLogger("holdfast");

    private final Map<Integer, HoldfastClient> clients = new ConcurrentHashMap<>();
    private final Map<Integer, Run> runs = new ConcurrentHashMap<>();

    private Adapter() {}

    public static void main(String[] args) throws IOException {
        LOGGER.setUseParentHandlers(false);
        LOGGER.addHandler(new Warnings());
        var adapter = new Adapter();
        var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            adapter.execute(new Command(JsonParser.parseString(line).getAsJsonObject()));
        }
    }

    private void execute(Command command) {
        HoldfastClient client = clients.get(command.id());
        switch (command.string("op")) {
            case "open" ->
                reply(command, () -> {
                    clients.put(command.id(), HoldfastClient.connect(command.strings("nodes")));
                    command.emit("opened");
                });
            case "close" ->
                daemon(() -> {
                            client.close();
                            command.emit("closed");
                        })
                        .start();
            case "leader" ->
                daemon(() -> reply(command, () -> command.emitLeader(client.leader(command.string("name")))))
                        .start();
            case "verify" ->
                daemon(() -> reply(command, () -> {
                            command.emit("verified", "valid", client.check(command.string("name"), (long)
                                    command.number("token")));
                        }))
                        .start();
            case "memory" -> command.emit("memory", "bytes", liveBytes());
            case "leases" -> command.emit("leases", "leases", leases());
            case "run", "observe", "watch" -> {
                var run = new Run(command, clients.get((int) command.number("client")));
                runs.put(command.id(), run);
                if (command.fields.has("inside")) {
                    runs.get((int) command.number("inside")).steps.add(command);
                } else {
                    run.thread.start();
                }
            }
            default -> Optional.ofNullable(runs.get(command.id())).ifPresent(run -> run.control(command));
        }
    }

    private JsonArray leases() {
        var leases = new JsonArray();
        for (Run run : runs.values()) {
            if (!run.locks.isEmpty()) {
                HoldfastLock lock = run.locks.get(0);
                var lease = new JsonObject();
                lease.addProperty("token", lock.token());
                lease.addProperty("remainingMs", lock.remaining().toMillis());
                lease.addProperty("held", lock.isHeld());
                leases.add(lease);
            }
        }
        return leases;
    }

    private static long liveBytes() {
        System.gc();
        return ManagementFactory.getMemoryPoolMXBeans().stream()
                .filter(pool -> pool.getType() == MemoryType.HEAP)
                .mapToLong(pool -> pool.getCollectionUsage().getUsed())
                .sum();
    }

    private interface Action {
        void run() throws InterruptedException;
    }

    private static void reply(Command command, Action action) {
        String error = errorOf(action);
        if (error != null) {
            command.emit("failed", "error", error);
        }
    }

    private static String errorOf(Action action) {
        try {
            action.run();
            return null;
        } catch (RejectedException e) {
            return e.type();
        } catch (LockLostException e) {
            return "lock-lost";
        } catch (ClosedException e) {
            return "closed";
        } catch (UnavailableException e) {
            return "unavailable";
        } catch (InterruptedException e) {
            return "cancelled";
        } catch (IllegalArgumentException e) {
            return "invalid-request";
        } catch (RuntimeException e) {
            return e.toString();
        }
    }

    private static Thread daemon(Runnable task) {
        var thread = new Thread(task);
        thread.setDaemon(true);
        return thread;
    }

    /** A command that lasts: a lock, or a stream. */
    private final class Run {
        final Thread thread = daemon(this::execute);

        private final Command command;
        private final HoldfastClient client;
        private final BlockingQueue<Command> steps = new LinkedBlockingQueue<>();
        private volatile List<HoldfastLock> locks = List.of();
        private boolean hasReportedLoss;

        Run(Command command, HoldfastClient client) {
            this.command = command;
            this.client = client;
        }

        void control(Command step) {
            switch (step.string("op")) {
                case "check" -> step.emit("checked", "held", locks.stream().allMatch(HoldfastLock::isHeld));
                case "beat" -> locks.get(0).beat();
                case "release" ->
                    daemon(() -> {
                                locks.forEach(HoldfastLock::close);
                                step.emit("released");
                            })
                            .start();
                case "cancel" -> thread.interrupt();
                default -> steps.add(step);
            }
        }

        private void execute() {
            String error = errorOf(
                    switch (command.string("op")) {
                        case "observe" -> this::observe;
                        case "watch" -> this::watch;
                        default -> this::hold;
                    });
            runs.remove(command.id());
            command.emit("done", "error", error);
        }

        private void hold() throws InterruptedException {
            String name = command.string("name");
            if (command.isTrue("lead")) {
                client.lead(name, command.options(), lock -> work(List.of(lock), true));
            } else if (command.fields.has("also")) {
                var names = new ArrayList<>(List.of(name));
                names.addAll(command.strings("also"));
                client.withLocks(names, command.options(), held -> work(held, false));
            } else {
                client.runWithLock(name, command.options(), lock -> work(List.of(lock), false));
            }
        }

        /** Reports a loss only when the client interrupts the work. */
        private boolean work(List<HoldfastLock> held, boolean endsAtLoss) {
            locks = held;
            hasReportedLoss = false;
            command.emit("granted", "token", held.get(0).token());
            held.get(0).onNotice(notice -> command.emit("notice", "by", notice.by()));
            while (true) {
                try {
                    Command step = steps.take();
                    if (step.string("op").equals("finish")) {
                        return true;
                    }
                    if (step.string("op").equals("run")) {
                        runInside(runs.get(step.id()));
                    } else {
                        nest(step.string("name"));
                    }
                } catch (InterruptedException e) {
                    if (reportLoss() && endsAtLoss) {
                        return false;
                    }
                }
            }
        }

        private void runInside(Run inner) {
            inner.execute();
            if (locks.stream().anyMatch(lock -> !lock.isHeld() && !inner.hasToken(lock.token()))) {
                Thread.currentThread().interrupt(); // The work of another lock may have consumed the interrupt.
            }
        }

        private boolean hasToken(long token) {
            return locks.stream().anyMatch(lock -> lock.token() == token);
        }

        private void nest(String name) {
            var options = LockOptions.builder().ttl(command.duration("ttlMs")).build();
            command.emit("nested", "error", errorOf(() -> client.runWithLock(name, options, lock -> {})));
        }

        private boolean reportLoss() {
            try {
                locks.forEach(HoldfastLock::check);
                return false;
            } catch (LockLostException e) {
                if (hasReportedLoss || e.reason() == LockLostException.Reason.RELEASED) {
                    return false;
                }
                hasReportedLoss = true;
                command.emit(
                        "lost",
                        "reason",
                        e.reason().name().toLowerCase(Locale.ROOT).replace('_', '-'),
                        "cause",
                        e.diagnosis().map(Diagnosis::cause).orElse(null),
                        "message",
                        e.getMessage());
                return true;
            }
        }

        private void observe() throws InterruptedException {
            try (var leaders = client.observe(command.string("name"))) {
                while (true) {
                    command.emitLeader(leaders.next());
                }
            }
        }

        private void watch() throws InterruptedException {
            try (var events = client.watch(command.string("prefix"))) {
                while (true) {
                    LockEvent event = events.next();
                    command.emit(
                            "change", "type", event.type(), "name", event.name().isEmpty() ? null : event.name());
                }
            }
        }
    }

    private record Command(JsonObject fields) {
        int id() {
            return fields.has("id") ? (int) number("id") : 0;
        }

        String string(String name) {
            return fields.get(name).getAsString();
        }

        List<String> strings(String name) {
            return fields.getAsJsonArray(name).asList().stream()
                    .map(JsonElement::getAsString)
                    .toList();
        }

        boolean isTrue(String name) {
            return fields.has(name) && fields.get(name).getAsBoolean();
        }

        double number(String name) {
            return fields.get(name).getAsDouble();
        }

        Duration duration(String name) {
            return Duration.ofNanos(Math.round(number(name) * 1e6));
        }

        LockOptions options() {
            var options = LockOptions.builder().ttl(duration("ttlMs"));
            ifPresent("waitMs", name -> options.maxWait(duration(name)));
            ifPresent("atLeastMs", name -> options.atLeast(duration(name)));
            ifPresent("maxHoldMs", name -> options.maxHold(duration(name)));
            ifPresent("progressMs", name -> options.progress(duration(name)));
            ifPresent("permits", name -> options.permits((int) number(name)));
            ifPresent("take", name -> options.take((int) number(name)));
            ifPresent("value", name -> options.value(string(name)));
            if (isTrue("shared")) {
                options.shared();
            }
            if (isTrue("reentrant")) {
                options.reentrant();
            }
            return options.build();
        }

        private void ifPresent(String name, Consumer<String> action) {
            if (fields.has(name)) {
                action.accept(name);
            }
        }

        void emitLeader(Optional<Holder> leader) {
            emit("leader", "value", leader.map(Holder::value).orElse(null));
        }

        /** Reports an event. The further arguments alternate between names and values. */
        void emit(String event, Object... more) {
            var message = new JsonObject();
            message.addProperty("id", id());
            message.addProperty("event", event);
            for (int i = 0; i < more.length; i += 2) {
                String name = (String) more[i];
                switch (more[i + 1]) {
                    case Number number -> message.addProperty(name, number);
                    case Boolean flag -> message.addProperty(name, flag);
                    case JsonElement element -> message.add(name, element);
                    case null, default -> message.addProperty(name, (String) more[i + 1]);
                }
            }
            System.out.writeBytes((message + "\n").getBytes(UTF_8));
            System.out.flush();
        }
    }

    private static final class Warnings extends Handler {
        @Override
        public void publish(LogRecord record) {
            new Command(new JsonObject()).emit("warning", "message", record.getMessage());
            if (record.getThrown() != null) {
                record.getThrown().printStackTrace();
            }
            if (System.getenv("ADAPTER_BLOCK_LOGS") != null) {
                new Semaphore(0).acquireUninterruptibly();
            }
        }

        @Override
        public void flush() {}

        @Override
        public void close() {}
    }
}
