// The driver for the Java package, with one thread per worker. Interfaces.ts describes its input and output.
import holdfast.HoldfastClient;
import holdfast.HoldfastLock;
import holdfast.LockEvent;
import holdfast.LockOptions;
import holdfast.OnceResult;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.UUID;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;

public class Driver {
  static final int PARTITION_COUNT = 8;
  static final String COMPLETED_KEY = "completed";

  interface Action {
    void run() throws Exception;
  }

  interface Task {
    void run(Worker worker) throws Exception;
  }

  record Worker(
      HoldfastClient client, long index, String name, String value, long token, long end, Queue<List<Long>> observed) {
    void observe(long token) {
      observed.add(List.of(index, token));
    }

    void repeat(Action operation) throws Exception {
      do operation.run();
      while (System.nanoTime() < end);
    }

    LockOptions.Builder options() {
      return LockOptions.builder().value(value);
    }

    long hold(LockOptions.Builder options) throws InterruptedException {
      try (var lock = client.acquire(name, options.build())) {
        observe(lock.token());
        return lock.token();
      }
    }

    void holdSeveral() throws Exception {
      var names = IntStream.range(0, 4).mapToObj(at -> name + "/" + at).toList();
      client.withLocks(names, options().build(), locks -> observed.add(List.of(index, locks.get(0).token())));
    }

    void lead() throws Exception {
      client.lead(name, options().build(), lock -> {
        var leader = client.leader(name).orElseThrow();
        observe(leader.value().equals(value) ? leader.token() : 0);
      });
    }

    OnceResult<Long> once(String key) throws Exception {
      return client.once(name, key, options().build(), (HoldfastLock lock) -> lock.token());
    }

    void runOnce() throws Exception {
      observe(once(UUID.randomUUID().toString()) instanceof OnceResult.Ran<Long> run ? run.value() : 0);
    }

    void skip() throws Exception {
      observe(once(COMPLETED_KEY) instanceof OnceResult.AlreadyDone<Long> run ? run.token() : 0);
    }

    void serveAll() {
      var caller = Thread.currentThread();
      var served = new AtomicInteger();
      try {
        client.partitions(name, PARTITION_COUNT, (partition, lock) -> {
          if (partition == 0) observe(lock.token());
          if (served.incrementAndGet() == PARTITION_COUNT) caller.interrupt();
          Thread.sleep(Long.MAX_VALUE);
        });
      } catch (InterruptedException stopped) {
        // The interrupt is how a caller stops one call.
      }
    }

    void watch() throws Exception {
      try (var events = client.watch(name)) {
        repeat(() -> {
          long granted = hold(options());
          LockEvent event;
          do event = events.next();
          while (!event.type().equals("released") || event.token() != granted);
        });
      }
    }
  }

  static final Map<String, Task> TASKS = Map.ofEntries(
      Map.entry("lock", w -> w.repeat(() -> w.hold(w.options()))),
      Map.entry("shared", w -> w.repeat(() -> w.hold(w.options().shared()))),
      Map.entry("permits", w -> w.repeat(() -> w.hold(w.options().permits(3)))),
      Map.entry("several", w -> w.repeat(w::holdSeveral)),
      Map.entry("election", w -> w.repeat(w::lead)),
      Map.entry("once", w -> w.repeat(w::runOnce)),
      Map.entry("skip", w -> w.repeat(w::skip)),
      Map.entry("partitions", w -> w.repeat(w::serveAll)),
      Map.entry("watch", Worker::watch),
      Map.entry("get", w -> w.repeat(() -> w.observe(w.client.holders(w.name).get(0).token()))),
      Map.entry("check", w -> w.repeat(() -> w.observe(w.client.check(w.name, w.token) ? w.token : 0))));

  static Thread start(Task task, Worker worker) {
    var thread = new Thread(() -> {
      try {
        task.run(worker);
      } catch (Exception error) {
        error.printStackTrace();
        System.exit(1);
      }
    });
    thread.start();
    return thread;
  }

  static Queue<List<Long>> run(List<HoldfastClient> clients, String[] fields) throws InterruptedException {
    if (!TASKS.containsKey(fields[0])) return null;
    long end = System.nanoTime() + Long.parseLong(fields[1]) * 1_000_000;
    var observed = new ConcurrentLinkedQueue<List<Long>>();
    var threads = IntStream.range(0, clients.size()).mapToObj(at -> {
      long token = Long.parseLong(fields[3 * at + 4]);
      var worker = new Worker(clients.get(at), at, fields[3 * at + 2], fields[3 * at + 3], token, end, observed);
      return start(TASKS.get(fields[0]), worker);
    });
    for (var thread : threads.toList()) thread.join();
    return observed;
  }

  public static void main(String[] args) throws Exception {
    var nodes = List.of(args[0]);
    var clients = Stream.generate(() -> HoldfastClient.connect(nodes)).limit(Long.parseLong(args[1])).toList();
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    System.out.println("ready");
    for (String line; (line = input.readLine()) != null; ) System.out.println(run(clients, line.split("\t")));
  }
}
