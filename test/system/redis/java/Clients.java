import com.google.gson.Gson;
import io.lettuce.core.RedisURI;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.logging.LogManager;
import java.util.stream.IntStream;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.integration.redis.util.RedisLockRegistry;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.params.SetParams;

/**
 * Runs the Redis clients and lock libraries for Java. {@code story PORT} prints their results as JSON, and
 * {@code failover PORT...} behaves like failover.js.
 */
public final class Clients {
  private static final String HOST = "127.0.0.1";
  private static final String RELEASE =
      "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0";

  private Clients() {}

  public static void main(String[] args) throws Exception {
    LogManager.getLogManager().reset();
    int port = Integer.parseInt(args[1]);
    if (args[0].equals("failover")) {
      System.exit(failover(Arrays.stream(args).skip(1).map(Integer::valueOf).toList()) ? 0 : 1);
    }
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

  /** Runs a script on one key. */
  private interface Evaluator {
    Object run(String script, String key);
  }

  /** In cluster mode, the clients get only the first node. In sentinel mode, they do not discover other sentinels. */
  private static Map<String, Evaluator> failoverClients(List<Integer> ports) {
    var nodes = ports.stream().map(port -> new HostAndPort(HOST, port)).toList();
    var jedisSentinel = RedisSentinelClient.builder().masterName("mymaster").sentinels(new LinkedHashSet<>(nodes)).build();
    var jedisCluster = RedisClusterClient.create(nodes.get(0));
    var sentinels = RedisURI.builder().withSentinelMasterId("mymaster").withTimeout(Duration.ofSeconds(10));
    ports.forEach(port -> sentinels.withSentinel(HOST, port));
    var lettuceSentinel = io.lettuce.core.RedisClient.create(sentinels.build()).connect().sync();
    var first = RedisURI.builder().withHost(HOST).withPort(ports.get(0)).withTimeout(Duration.ofSeconds(10)).build();
    var lettuceCluster = io.lettuce.core.cluster.RedisClusterClient.create(first).connect().sync();
    return Map.of(
        "Jedis, sentinel mode", (script, key) -> jedisSentinel.eval(script, 1, key),
        "Jedis, cluster mode", (script, key) -> jedisCluster.eval(script, 1, key),
        "Lettuce, sentinel mode", (script, key) -> lettuceSentinel.eval(script, ScriptOutputType.INTEGER, key),
        "Lettuce, cluster mode", (script, key) -> lettuceCluster.eval(script, ScriptOutputType.INTEGER, key));
  }

  private static boolean failover(List<Integer> ports) throws IOException {
    var clients = failoverClients(ports);
    String prefix = ProcessHandle.current().pid() + " ";
    clients.forEach((name, client) -> client.run("return redis.call('setnx', KEYS[1], 'v')", prefix + name));
    System.out.println("ready");
    System.in.read();
    var threads = Executors.newCachedThreadPool();
    var extensions = clients.entrySet().stream()
        .map(entry -> CompletableFuture.supplyAsync(() -> extend(entry.getKey(), entry.getValue(), prefix), threads))
        .toList();
    return extensions.stream().map(CompletableFuture::join).reduce(true, Boolean::logicalAnd);
  }

  private static boolean extend(String name, Evaluator client, String prefix) {
    String script = "return redis.call('get', KEYS[1]) == 'v' and redis.call('expire', KEYS[1], 600)";
    long began = System.nanoTime();
    while (true) {
      String outcome;
      try {
        outcome = String.valueOf(client.run(script, prefix + name));
      } catch (RuntimeException error) {
        outcome = error.toString();
      }
      double seconds = (System.nanoTime() - began) / 1e9;
      if (outcome.equals("1")) {
        System.out.printf("ok    %s: %.1f s%n", name, seconds);
        return true;
      }
      if (seconds > 90) {
        System.out.printf("FAIL  %s: %s%n", name, outcome);
        return false;
      }
      LockSupport.parkNanos(200_000_000);
    }
  }
}
