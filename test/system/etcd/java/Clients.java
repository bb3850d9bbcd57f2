import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.Election;
import io.etcd.jetcd.election.LeaderResponse;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.PutOption;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.logging.LogManager;

/**
 * Uses the locks and elections of jetcd and prints what happens. The output must not depend on the server. With
 * {@code failover}, it holds a lock until a line arrives on stdin, and then checks that it still does.
 */
public final class Clients {
  private Clients() {}

  public static void main(String[] args) throws Exception {
    LogManager.getLogManager().reset();
    var endpoints = Arrays.stream(args[0].split(",")).map(address -> "http://" + address).toArray(String[]::new);
    var client = Client.builder().endpoints(endpoints).build();
    try {
      if (args.length > 1) {
        failover(client);
      } else {
        locks(client);
        elections(client);
      }
    } catch (ExecutionException error) {
      System.out.println("failed: " + error);
      System.exit(1);
    }
    System.exit(0);
  }

  private static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }

  private static long lease(Client client) throws Exception {
    return client.getLeaseClient().grant(120).get().getID();
  }

  private static String outcomeOf(CompletableFuture<?> call, int seconds) throws InterruptedException {
    try {
      call.get(seconds, TimeUnit.SECONDS);
      return "done";
    } catch (TimeoutException error) {
      return "waits";
    } catch (ExecutionException error) {
      return error.getCause().getClass().getSimpleName();
    }
  }

  private static void locks(Client client) throws Exception {
    var locks = client.getLockClient();
    long other = lease(client);
    var first = locks.lock(bytes("jetcd"), lease(client)).get();
    var waiting = locks.lock(bytes("jetcd"), other);
    System.out.println("another client: " + outcomeOf(waiting, 1));
    locks.unlock(first.getKey()).get();
    var second = waiting.get();
    System.out.println("its revision is higher: " + (second.getHeader().getRevision() > first.getHeader().getRevision()));
    System.out.println("renewed for: " + client.getLeaseClient().keepAliveOnce(other).get().getTTL());
    client.getLeaseClient().revoke(other).get();
    System.out.println("keys after the revocation: " + client.getKVClient().get(second.getKey()).get().getCount());
    System.out.println("with the revoked lease: " + outcomeOf(locks.lock(bytes("jetcd"), other), 60));
    for (int attempt = 0; attempt < 2; attempt++) {
      var created = client.getKVClient().txn()
          .If(new Cmp(bytes("jetcd-key"), Cmp.Op.EQUAL, CmpTarget.version(0)))
          .Then(Op.put(bytes("jetcd-key"), bytes("v"), PutOption.builder().withLeaseId(lease(client)).build()))
          .commit().get();
      System.out.println("a key is created: " + created.isSucceeded());
    }
  }

  private static void elections(Client client) throws Exception {
    var elections = client.getElectionClient();
    var name = bytes("elections/jetcd");
    System.out.println("the leader before the election: " + outcomeOf(elections.leader(name), 60));
    var first = elections.campaign(name, lease(client), bytes("ann")).get().getLeader();
    var observed = new LinkedBlockingQueue<String>();
    elections.observe(name, new Election.Listener() {
      @Override
      public void onNext(LeaderResponse response) {
        observed.add(response.getKv().getValue().toString(UTF_8));
      }

      @Override
      public void onError(Throwable error) {
        observed.add(error.toString());
      }

      @Override
      public void onCompleted() {}
    });
    System.out.println("observed: " + observed.take());
    elections.proclaim(first, bytes("ann, again")).get();
    System.out.println("observed: " + observed.take());
    var second = elections.campaign(name, lease(client), bytes("bob"));
    System.out.println("another candidate: " + outcomeOf(second, 1));
    elections.resign(first).get();
    System.out.println("after the resignation: " + outcomeOf(second, 60) + ", observed: " + observed.take());
    System.out.println("the former leader proclaims: " + outcomeOf(elections.proclaim(first, bytes("ann")), 60));
  }

  private static void failover(Client client) throws Exception {
    long lease = lease(client);
    var key = client.getLockClient().lock(bytes("jetcd failover"), lease).get().getKey();
    System.out.println("ready");
    System.in.read();
    for (int left = 20; left > 0 && !outcomeOf(client.getLeaseClient().keepAliveOnce(lease), 5).equals("done"); left--) {
      Thread.sleep(500);
    }
    System.out.println("keys: " + client.getKVClient().get(key).get().getCount());
  }
}
