// The load generator for ZooKeeper. It uses Apache Curator's lock recipe, or only creates and deletes an ephemeral
// node, which is the cheapest possible lock. Each input line is "recipe" or "node", followed by a request of Driver.
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

public class Load {
  static Driver.Lock recipe(CuratorFramework client, String name) {
    InterProcessMutex mutex = new InterProcessMutex(client, "/bench/recipe/" + name);
    return () -> {
      mutex.acquire();
      return mutex::release;
    };
  }

  static Driver.Lock node(CuratorFramework client, String name) throws Exception {
    ZooKeeper zooKeeper = client.getZookeeperClient().getZooKeeper();
    String path = "/bench/node/" + name;
    return () -> {
      zooKeeper.create(path, new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL);
      return () -> zooKeeper.delete(path, -1);
    };
  }

  static CuratorFramework connect(String servers) throws InterruptedException {
    CuratorFramework client = CuratorFrameworkFactory.newClient(servers, new RetryOneTime(1000));
    client.start();
    client.blockUntilConnected();
    return client;
  }

  public static void main(String[] args) throws Exception {
    try (CuratorFramework client = connect(args[0])) {
      for (String path : new String[] {"/bench/node", "/bench/recipe"}) {
        client.create().creatingParentsIfNeeded().forPath(path);
      }
    }
    Driver.serve(words -> {
      Driver.LockFactory<CuratorFramework> locks = words.get(0).equals("recipe") ? Load::recipe : Load::node;
      return Driver.run(words.subList(1, words.size()), () -> connect(args[0]), locks);
    });
  }
}
