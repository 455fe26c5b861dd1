import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.nodes.PersistentTtlNode;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.data.Stat;

/** Keeps a PersistentTtlNode for longer than its TTL, closes it, and waits until it has gone. The argument is the connection string. */
public final class Ttl {
    public static void main(String[] args) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], 40_000, 40_000, new RetryForever(100));
        client.start();
        PersistentTtlNode node = new PersistentTtlNode(client, "/service", 2000, "up".getBytes());
        node.start();
        for (Stat touch = null; touch == null || touch.getVersion() < 3; Thread.sleep(20)) {
            touch = client.checkExists().forPath("/service/touch");
        }
        System.out.println("kept " + new String(client.getData().forPath("/service")));
        node.close();
        CountDownLatch gone = new CountDownLatch(1);
        if (client.checkExists().usingWatcher((Watcher) event -> gone.countDown()).forPath("/service") != null) {
            gone.await();
        }
        System.out.println("left " + client.getChildren().forPath("/"));
        System.exit(0);
    }
}
