import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.retry.RetryForever;

/**
 * Candidates of one LeaderLatch, each with a session of its own. They share a process, and so a clock.
 *
 * <p>The arguments are the session timeout in milliseconds, and a connection string for each candidate. Each line of input
 * gets a line of JSON: "reigns" lists who was master when, "candidates" describes them, and a number sends that one to
 * the end of the queue.
 */
public final class Latches {
    private static final Pattern MEMBER = Pattern.compile("^State:CONNECTED .* remoteserver:\\S*/(\\S+)");

    /** A candidate was master at or before first, at or after last, and in between. */
    private static final class Reign {
        int candidate, resignations;
        long first, last;

        @Override
        public String toString() {
            return String.format("{\"Candidate\":%d,\"First\":%d,\"Last\":%d}", candidate, first, last);
        }
    }

    private static final class Candidate implements LeaderLatchListener {
        final CuratorFramework client;
        volatile LeaderLatch latch;
        volatile int resignations, drops;
        Reign reign;

        Candidate(String members, int timeout) {
            client = CuratorFrameworkFactory.newClient(members, timeout, timeout, new RetryForever(100));
            client.getConnectionStateListenable().addListener((c, state) -> drops += state.isConnected() ? 0 : 1);
        }

        void queue() throws Exception {
            if (latch == null) {
                client.start();
            } else {
                latch.close(LeaderLatch.CloseMode.NOTIFY_LEADER);
            }
            latch = new LeaderLatch(client, "/master");
            latch.addListener(this);
            latch.start();
        }

        @Override
        public void isLeader() {}

        @Override
        public void notLeader() {
            resignations++;
        }

        /** Notes whether it is the master. A pause around a reading of the clock can only shorten its reign. */
        void sample(int number, List<Reign> reigns) {
            int resigned = resignations;
            long before = System.nanoTime();
            if (!latch.hasLeadership() || resigned != resignations) {
                return;
            }
            if (reign == null || reign.resignations != resigned) {
                reign = new Reign();
                reign.first = System.nanoTime();
                reign.candidate = number;
                reign.resignations = resigned;
                reigns.add(reign);
            }
            reign.last = before;
        }

        String describe() throws Exception {
            Matcher member = MEMBER.matcher(client.getZookeeperClient().getZooKeeper().toString());
            return String.format("{\"Master\":%b,\"Member\":\"%s\",\"Resignations\":%d,\"Drops\":%d}",
                latch.hasLeadership(), member.find() ? member.group(1) : "", resignations, drops);
        }
    }

    public static void main(String[] args) throws Exception {
        List<Candidate> candidates = new ArrayList<>();
        List<Reign> reigns = new ArrayList<>();
        for (int i = 1; i < args.length; i++) {
            candidates.add(new Candidate(args[i], Integer.parseInt(args[0])));
            candidates.get(i - 1).queue();
        }
        new Thread(() -> {
            for (;; LockSupport.parkNanos(1_000_000)) {
                synchronized (reigns) {
                    for (int i = 0; i < candidates.size(); i++) {
                        candidates.get(i).sample(i, reigns);
                    }
                }
            }
        }).start();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null;) {
            if (line.equals("reigns")) {
                synchronized (reigns) {
                    System.out.println(reigns);
                }
                continue;
            }
            if (!line.equals("candidates")) {
                candidates.get(Integer.parseInt(line)).queue();
            }
            List<String> all = new ArrayList<>();
            for (Candidate candidate : candidates) {
                all.add(candidate.describe());
            }
            System.out.println(all);
        }
        System.exit(0);
    }
}
