// The closed-loop workload that the load generators for Holdfast and ZooKeeper share. Each worker has its own thread.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;

final class Driver {
  interface Lock {
    /** Closing the result releases the lock. */
    AutoCloseable acquire() throws Exception;
  }

  interface LockFactory<C> {
    Lock create(C client, String name) throws Exception;
  }

  interface Task<A, R> {
    R run(A argument) throws Exception;
  }

  /** Responds to the words of each input line with one line, and exits at the end of the input or after an error. */
  static void serve(Task<List<String>, String> handler) {
    System.out.println("ready");
    try (var input = new BufferedReader(new InputStreamReader(System.in))) {
      for (String line = input.readLine(); line != null; line = input.readLine()) {
        System.out.println(handler.run(List.of(line.split(" "))));
      }
      System.exit(0);
    } catch (Exception error) {
      error.printStackTrace();
      System.exit(1);
    }
  }

  /** Runs the request "WORKERS CLIENTS SECONDS hot|own", and returns the results as JSON. */
  static <C extends AutoCloseable> String run(List<String> request, Callable<C> connect, LockFactory<C> locks)
      throws Exception {
    List<C> clients = new ArrayList<>();
    while (clients.size() < Integer.parseInt(request.get(1))) {
      C client = connect.call();
      locks.create(client, "first").acquire().close();
      clients.add(client);
    }
    double seconds = Double.parseDouble(request.get(2));
    long from = System.nanoTime() + 1_000_000L * (1_000 + 20 * clients.size()); // See warmUpMillis.
    List<DoubleStream> latencies = concurrently(Integer.parseInt(request.get(0)), worker -> {
      String name = request.get(3).equals("hot") ? "hot" : worker.toString();
      return work(locks.create(clients.get(worker % clients.size()), name), from, from + (long) (seconds * 1e9));
    });
    // Closing a ZooKeeper client blocks for about 100 ms.
    concurrently(clients.size(), index -> {
      clients.get(index).close();
      return null;
    });
    double[] millis = latencies.stream().flatMapToDouble(each -> each).sorted().toArray();
    return String.format(
        Locale.ROOT,
        "{\"perSecond\":%f,\"p50Ms\":%f,\"p99Ms\":%f,\"p999Ms\":%f}",
        millis.length / seconds, rank(millis, 0.5), rank(millis, 0.99), rank(millis, 0.999));
  }

  /** Returns the acquire latencies of the cycles that ended in the interval. */
  private static DoubleStream work(Lock lock, long from, long until) throws Exception {
    DoubleStream.Builder millis = DoubleStream.builder();
    while (System.nanoTime() < until) {
      long start = System.nanoTime();
      AutoCloseable held = lock.acquire();
      long acquired = System.nanoTime();
      held.close();
      long end = System.nanoTime();
      if (end >= from && end < until) millis.add((acquired - start) / 1e6);
    }
    return millis.build();
  }

  private static <R> List<R> concurrently(int count, Task<Integer, R> task) throws Exception {
    ExecutorService threads = Executors.newFixedThreadPool(count);
    List<Future<R>> futures = IntStream.range(0, count).mapToObj(at -> threads.submit(() -> task.run(at))).toList();
    threads.shutdown();
    List<R> results = new ArrayList<>();
    for (Future<R> future : futures) results.add(future.get());
    return results;
  }

  private static double rank(double[] sorted, double share) {
    return sorted.length == 0 ? 0 : sorted[Math.max(0, (int) Math.ceil(share * sorted.length) - 1)];
  }
}
