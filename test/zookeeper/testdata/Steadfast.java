import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.framework.state.SessionConnectionStateErrorPolicy;
import org.apache.curator.retry.RetryForever;

/**
 * A master that resigns only when its session is lost. The arguments are the session timeout in milliseconds, and the connection string.
 * It answers each line of input with its session, its node, whether it is the master, and whether it has connected again.
 */
public final class Steadfast {
    public static void main(String[] args) throws Exception {
        var client = CuratorFrameworkFactory.builder().connectString(args[1]).sessionTimeoutMs(Integer.parseInt(args[0]))
            .retryPolicy(new RetryForever(100)).connectionStateErrorPolicy(new SessionConnectionStateErrorPolicy()).build();
        var returns = new AtomicInteger();
        client.getConnectionStateListenable().addListener((c, state) -> returns.addAndGet(state == ConnectionState.RECONNECTED ? 1 : 0));
        client.start();
        var latch = new LeaderLatch(client, "/latch");
        latch.start();
        latch.await();
        for (var in = new BufferedReader(new InputStreamReader(System.in)); in.readLine() != null;) {
            String node = "/latch/" + client.getChildren().forPath("/latch").get(0);
            long session = client.getZookeeperClient().getZooKeeper().getSessionId();
            boolean owns = client.checkExists().forPath(node).getEphemeralOwner() == session;
            System.out.printf("%x %s master=%b returned=%b%n", session, node, owns && latch.hasLeadership(), returns.get() > 0);
        }
        System.exit(0);
    }
}
