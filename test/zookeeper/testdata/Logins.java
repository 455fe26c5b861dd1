import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.URIParameter;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import javax.security.auth.login.Configuration;
import javax.security.auth.x500.X500Principal;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ZKClientConfig;
import org.apache.zookeeper.data.ACL;
import org.apache.zookeeper.data.ClientInfo;
import org.apache.zookeeper.data.Id;

/** Answers each line of input, whose words are separated by bars, with a line: what ZooKeeper's client gets, or what Java reads. */
public final class Logins {
    private static ZooKeeper client;

    /** The words are an address, a section of the JAAS file or nothing, and perhaps a key store and a trust store. */
    private static ZooKeeper connect(String[] words) throws Exception {
        ZKClientConfig config = new ZKClientConfig();
        config.setProperty("zookeeper.sasl.client", String.valueOf(!words[2].isEmpty()));
        config.setProperty("zookeeper.sasl.clientconfig", words[2]);
        if (words.length > 3) {
            config.setProperty("zookeeper.client.secure", "true");
            config.setProperty("zookeeper.clientCnxnSocket", "org.apache.zookeeper.ClientCnxnSocketNetty");
            config.setProperty("zookeeper.ssl.keyStore.location", words[3]);
            config.setProperty("zookeeper.ssl.trustStore.location", words[4]);
        }
        return new ZooKeeper(words[1], 40_000, event -> { }, config);
    }

    private static String hex(Object text) {
        return HexFormat.of().formatHex(text.toString().getBytes(StandardCharsets.UTF_8));
    }

    private static Object answer(String[] words) throws Exception {
        switch (words[0]) {
            case "connect" -> client = connect(words);
            case "auth" -> client.addAuthInfo(words[1], words[2].getBytes(StandardCharsets.UTF_8));
            case "get" -> client.getData(words[1], true, null);
            case "create" -> {
                List<ACL> acl = Arrays.asList(new ACL(ZooDefs.Perms.ALL, new Id(words[2], words[3])));
                client.create(words[1], null, acl, CreateMode.EPHEMERAL);
            }
            case "acl" -> {
                return client.getACL(words[1], null).stream().map(e -> e.getId().getScheme() + ":" + e.getId().getId()).sorted().toList();
            }
            case "who" -> {
                List<ClientInfo> who = client.whoAmI();
                while (who == null && client.getState().isAlive()) { // a slow first handshake has cost the connection
                    who = client.whoAmI();
                }
                return who.stream().map(e -> e.getAuthScheme() + ":" + e.getUser()).sorted().toList();
            }
            case "subject" -> {
                return hex(new X500Principal(HexFormat.of().parseHex(words[1])).getName());
            }
            case "password" -> {
                Configuration file = Configuration.getInstance("JavaLoginConfig", new URIParameter(Path.of(words[1]).toUri()));
                return hex(file.getAppConfigurationEntry("Server")[0].getOptions().get(words[2]));
            }
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "OK";
    }

    public static void main(String[] args) throws Exception {
        System.setProperty("java.security.auth.login.config", args[0]);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = in.readLine()) != null; ) {
            try {
                System.out.println(answer(line.split("\\|", -1)));
            } catch (KeeperException e) {
                System.out.println(e.code());
            }
        }
    }
}
