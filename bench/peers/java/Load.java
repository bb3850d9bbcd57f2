// The load generator for Holdfast's Java client. Its argument lists the nodes' URLs, separated by commas.
import holdfast.HoldfastClient;
import java.util.List;

public class Load {
  static Driver.Lock lock(HoldfastClient client, String name) {
    return () -> client.acquire("bench/" + name);
  }

  public static void main(String[] args) {
    List<String> nodes = List.of(args[0].split(","));
    Driver.serve(request -> Driver.run(request, () -> HoldfastClient.connect(nodes), Load::lock));
  }
}
