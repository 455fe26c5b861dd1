import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;

/**
 * A holder has a mutex and writes below /config. A waiter wants the mutex and caches /config. The arguments are their
 * connection strings. Each line of input is a command for the holder, and is answered with what both see.
 */
public final class Recipes {
    private static CuratorFramework connect(String members) {
        CuratorFramework client = CuratorFrameworkFactory.newClient(members, 40_000, 40_000, new RetryForever(100));
        client.start();
        return client;
    }

    public static void main(String[] args) throws Exception {
        CuratorFramework holder = connect(args[0]), waiter = connect(args[1]);
        InterProcessMutex held = new InterProcessMutex(holder, "/lock"), wanted = new InterProcessMutex(waiter, "/lock");
        held.acquire();
        new Thread(() -> {
            try {
                wanted.acquire();
            } catch (Exception e) {
                throw new IllegalStateException(e);
            }
        }).start();
        holder.create().forPath("/config", "root".getBytes());
        Map<String, String> told = new ConcurrentSkipListMap<>();
        CuratorCache cache = CuratorCache.build(waiter, "/config");
        cache.listenable().addListener((type, old, now) -> {
            if (now == null) {
                told.remove(old.getPath());
            } else {
                told.put(now.getPath(), new String(now.getData()));
            }
        });
        cache.start();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null;) {
            String[] words = line.split(" ");
            switch (words[0]) {
                case "set" -> holder.create().orSetData().forPath(words[1], words[2].getBytes());
                case "delete" -> holder.delete().forPath(words[1]);
                case "release" -> held.release();
                default -> { }
            }
            System.out.printf("waiter connected %b, queue %d, holder %b, waiter %b, cache %s%n", waiter.getZookeeperClient().isConnected(),
                held.getParticipantNodes().size(), held.isAcquiredInThisProcess(), wanted.isAcquiredInThisProcess(), told);
        }
        System.exit(0);
    }
}
