import com.google.gson.Gson;
import io.lettuce.core.RedisURI;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.logging.LogManager;
import java.util.stream.IntStream;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.integration.redis.util.RedisLockRegistry;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.params.SetParams;

/** Runs the Redis clients and lock libraries for Java against the port in its argument, and prints their results. */
public final class Clients {
  private static final String HOST = "127.0.0.1";
  private static final String RELEASE =
      "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0";

  private Clients() {}

  public static void main(String[] args) throws Exception {
    LogManager.getLogManager().reset();
    int port = Integer.parseInt(args[0]);
    var factory = new LettuceConnectionFactory(HOST, port);
    factory.start();
    System.out.println(new Gson().toJson(Map.of(
        "Jedis", jedis(port),
        "Lettuce", lettuce(port),
        "ShedLock", shedLock(factory),
        "RedisLockRegistry", lockRegistry(factory))));
    System.exit(0);
  }

  private static List<Object> jedis(int port) {
    var acquire = SetParams.setParams().nx().px(60_000);
    try (var client = RedisClient.create(HOST, port); var pipeline = client.pipelined()) {
      String release = client.scriptLoad(RELEASE);
      pipeline.set("jedis", "a", acquire);
      pipeline.set("jedis", "b", acquire);
      pipeline.pexpire("jedis", 120_000);
      pipeline.evalsha(release, List.of("jedis"), List.of("b"));
      var holder = pipeline.get("jedis");
      pipeline.sync();
      return Arrays.asList(
          holder.get(),
          client.set("jedis", "b", acquire),
          rounded(client.pttl("jedis")),
          client.evalsha(release, List.of("jedis"), List.of("a")),
          client.exists("jedis"));
    }
  }

  /** Many tasks share one connection, and every third one competes for a lock that an earlier one holds. */
  private static List<Object> lettuce(int port) {
    var commands = io.lettuce.core.RedisClient.create(RedisURI.create(HOST, port)).connect().async();
    var replies = new ArrayList<CompletableFuture<?>>();
    Function<Integer, String> key = task -> "lettuce/" + task % 400;
    IntStream.range(0, 600).forEach(task ->
        replies.add(commands.set(key.apply(task), "" + task, SetArgs.Builder.nx().px(60_000)).toCompletableFuture()));
    IntStream.range(0, 600).forEach(task -> replies.add(
        commands.eval(RELEASE, ScriptOutputType.INTEGER, new String[] {key.apply(task)}, "" + task).toCompletableFuture()));
    return replies.stream().<Object>map(CompletableFuture::join).toList();
  }

  private static List<Object> shedLock(LettuceConnectionFactory factory) {
    var redis = new StringRedisTemplate(factory);
    var results = new ArrayList<Object>();
    for (boolean isSafe : new boolean[] {false, true}) {
      var provider = new RedisLockProvider.Builder(factory).safeUpdate(isSafe).build();
      String name = "report " + isSafe;
      Callable<Long> ttl = () -> rounded(redis.getExpire("job-lock:default:" + name, TimeUnit.MILLISECONDS));
      var plain = new LockConfiguration(Instant.now(), name, Duration.ofSeconds(60), Duration.ZERO);
      var lock = provider.lock(plain).orElseThrow();
      results.add(List.of("another instance", provider.lock(plain).isPresent(), outcomeOf(ttl)));
      lock = lock.extend(Duration.ofSeconds(180), Duration.ZERO).orElseThrow();
      results.add(List.of("extended", outcomeOf(ttl)));
      lock.unlock();
      var atLeast = new LockConfiguration(Instant.now(), name, Duration.ofSeconds(300), Duration.ofSeconds(120));
      provider.lock(atLeast).orElseThrow().unlock();
      results.add(List.of("lockAtLeastFor", provider.lock(plain).isPresent(), outcomeOf(ttl)));
    }
    return results;
  }

  private static List<Object> lockRegistry(LettuceConnectionFactory factory) throws InterruptedException {
    var redis = new StringRedisTemplate(factory);
    var registry = new RedisLockRegistry(factory, "registry", Duration.ofSeconds(60));
    var ours = registry.obtain("job");
    var theirs = new RedisLockRegistry(factory, "registry", Duration.ofSeconds(60)).obtain("job");
    var results = new ArrayList<Object>(List.of(ours.tryLock(), ours.tryLock(), theirs.tryLock(300, TimeUnit.MILLISECONDS)));
    registry.renewLock("job", Duration.ofSeconds(120));
    results.add(rounded(redis.getExpire("registry:job", TimeUnit.MILLISECONDS)));
    ours.unlock();
    results.add(theirs.tryLock());
    ours.unlock();
    results.add(theirs.tryLock());
    redis.delete("registry:job");
    results.add(outcomeOf(Executors.callable(theirs::unlock)));
    return results;
  }

  /** Rounds a TTL to half a minute, so that the result does not depend on the server's speed. */
  private static long rounded(long millis) {
    return 30 * Math.round(millis / 30_000.0);
  }

  private static String outcomeOf(Callable<?> attempt) {
    try {
      return String.valueOf(attempt.call());
    } catch (Exception error) {
      return error.getClass().getSimpleName();
    }
  }
}
