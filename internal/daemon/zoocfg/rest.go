package zoocfg

import (
	"maps"
	"path"
	"slices"
	"strings"
)

// A rule describes the consequence of some settings that have no flag.
type rule struct {
	keys string // patterns of path.Match, with spaces between
	// when is a pattern for the values that have the consequence, in lower case, or after "!" for those that have none. If it is empty, all have it.
	when        string
	kind        kind
	consequence string
}

// The first of the rules that has a key counts.
var rules = []rule{
	{"DigestAuthenticationProvider.enabled", "!true", opens, "logins by digest are always served, so the entries of that scheme in ACLs grant their rights again"},
	{"ssl.crl ssl.ocsp", "true", opens, "revoked certificates get in, unless --client-crl-file lists them"},
	{"ssl.hostnameVerification ssl.clientHostnameVerification", "true", opens, "a client's certificate is not compared with its address"},
	{"ssl.authProvider", "!x509", opens, "that provider is not asked, so every certificate of --trusted-ca-file gets in, with its subject as its identity"},
	{"ssl.context.supplier.class", "", opens, "that class is not asked, so every certificate of --trusted-ca-file gets in"},
	{"ssl.ciphersuites", "", opens, "Go's cipher suites are offered, unless --cipher-suites names fewer"},
	{"sslQuorum quorum.auth.enableSasl quorum.auth.*RequireSasl", "true", opens, "whoever reaches --listen-peer can read and write all nodes, until the members have certificates; see docs/operate/security.md"},
	{"requireClientAuthScheme", "", opens, "clients get in without a login, unless the flags have --zookeeper-require-auth. Apache's releases ignore this key too"},
	{"ensembleAuthName", "", differs, "a client that names its ensemble is refused"},
	{"authProvider.*", "", opens, "plug-ins are not served. Their logins fail and their ACL entries grant nothing, and one that has replaced a usual scheme restricts nobody"},
	{"skipACL", "yes", needed, "ACLs always apply, so clients get NoAuth where ZooKeeper has ignored them; give those clients their logins first"},
	{"allowSaslFailedClients", "true", differs, "a failed login costs the connection"},
	{"SASLAuthenticationProvider.superPassword", "", differs, "the user super has only the password that the JAAS file gives it, if any"},
	{"letAnySaslUserDoX", "", differs, "an ACL entry of the scheme sasl admits only the user that it names"},
	{"kerberos.* kinit jaasLoginRenew security.auth_to_local java.security.krb5.* requireKerberosConfig", "", differs, "Kerberos is not served, so clients that log in with it are refused"},
	{"client.portUnification", "true", differs, "clients with TLS fail at that port; give them one of their own with --listen-zookeeper-tls"},
	{"ssl.quorum.* quorum.auth.* sslQuorumReloadCertFiles portUnification", "", differs, "the members use only Veche's own settings of TLS; see docs/operate/security.md"},
	{"ssl.keyStore.* ssl.trustStore.* ssl.clientAuth ssl.protocol ssl.enabledProtocols", "", differs, "no port in the flags uses it"},
	{"enforceQuota", "true", differs, "quotas are not enforced, so writes beyond them succeed"},
	{"readonlymode.enabled", "true", differs, "a member without a majority serves no client"},
	{"localSessionsEnabled localSessionsUpgradingEnabled", "true", differs, "local sessions are not in the files, and so expire. Each new session costs a write, and may create ephemeral nodes"},
	{"reconfigEnabled", "true", differs, "reconfig gets Unimplemented; use veche member"},
	{"group.* weight.* oraclePath", "", differs, "each voter has one vote, and the cluster needs more than half of them"},
	{"peerType", "observer", differs, "the import makes a voter. Let an observer join afterwards instead, with --join and --learner"},
	{"observerMasterPort", "", differs, "learners get their data from the leader"},
	{"multiAddress.enabled quorumListenOnAllIPs", "true", differs, "a member has only the addresses of --listen-peer and --initial-cluster"},
	{"leaderServes", "no", differs, "the leader serves clients too"},
	{"forceSync", "no", differs, "every write is synced, which may be slower"},
	{"audit.enable", "true", differs, "no audit log is written"},
	{"extendedTypesEnabled", "!true", differs, "clients can always create nodes with a TTL"},
	{"emulate353TTLNodes", "true", differs, "nodes with a TTL of ZooKeeper 3.5.3 count as ephemeral nodes without a session, and go at once"},
	{"znode.container.maxNeverUsedIntervalMs", "!0", differs, "a container that has never had a child stays"},
	{"admin.enableServer", "!false", differs, noAdmin},
	{"admin.* metricsProvider.* com.sun.management.*", "", differs, noAdmin},
	{"maxCnxns globalOutstandingLimit connection_throttle_* request_throttle* throttled_op_wait_time largeRequest*", "", differs, "these limits are not applied. Veche's own follow from its memory"},
	{"initLimit syncLimit", "", differs, "members wait for a leader for --election-timeout, which grows on a slow network"},
	{"dataLogDir", "", differs, "the log and the snapshots share --data-dir, and so one disk"},
	{"autopurge.*", "", differs, "a server removes its old files by itself; use veche backup to keep earlier states"},
	{keys: `dataDir dynamicConfigFile version standaloneEnabled electionAlg electionPortBindRetry cnxTimeout connectToLearnerMasterLimit quorumCnxnTimeoutMs
		quorum.cnxn.threads.size syncEnabled tcpKeepAlive clientTcpKeepAlive clientPortListenBacklog serverCnxnFactory clientCnxnSocket client.certReload
		snapCount snapSizeLimitInKb snapshotSizeFactor snapshot.trust.empty snapshot.compression.method preAllocSize txnLogSizeLimitInKb commitLogCount
		fsync.warningthresholdms flushDelay maxBatchSize maxWriteQueuePollTime max*ResponseCacheSize digest.enabled closeSessionTxn.enabled
		serializeLastProcessedZxid.enabled datadir.autocreate db.autocreate watchManagerName watcherClean* znode.container.maxPerMinute jute.maxbuffer.extrasize
		commitProcessor.* nio.* netty.* leader.* learner.* observer.* fastleader.* multiAddress.* jvm.pause.* jmx.log4j.*
		log.* root.logger log4j* logback.* java.awt.headless java.net.preferIPv4Stack`, kind: unneeded},
}

const noAdmin = "there is no admin server and no JMX. Point monitors at --listen-http, whose metrics have other names"

// flagged has the keys that become flags, besides those of configOnly.
var flagged = strings.Join([]string{maxBuffer, containerInterval, whitelist, jaasFile, digestAlg, superDigest, superSubject,
	"superUser superUser.* enforce.auth.* sessionRequireClientSASLAuth sasl.serverconfig ssl.*"}, " ")

func isFlagged(key string) bool { return matches(flagged, key) }

func matches(patterns, text string) bool {
	return slices.ContainsFunc(strings.Fields(patterns), func(pattern string) bool {
		ok, _ := path.Match(pattern, text) // the patterns are constants
		return ok
	})
}

// ruleOf returns nil for an unknown key.
func ruleOf(key string) *rule {
	if i := slices.IndexFunc(rules, func(r rule) bool { return matches(r.keys, key) }); i >= 0 {
		return &rules[i]
	}
	return nil
}

func (r *rule) applies(value string) bool {
	class, isOwn := strings.CutPrefix(value, "org.apache.zookeeper.server.auth.")
	if isOwn && r.keys == "authProvider.*" {
		return !matches("SASL X509 IP Digest", strings.TrimSuffix(class, "AuthenticationProvider"))
	}
	pattern, negated := strings.CutPrefix(r.when, "!")
	return r.kind != unneeded && (pattern == "" || matches(pattern, strings.ToLower(value)) != negated)
}

// rest lists the settings that no step has taken. It shows no value, since any may be a secret.
func (a *advice) rest() {
	var idle []string
	keys := map[*rule][]string{}
	for _, key := range slices.Sorted(maps.Keys(a.left)) {
		switch r := ruleOf(key); {
		case r == nil:
			a.say(unknown, "%.100s: it has no effect on Veche. If it has kept clients out, they get in now", key)
		case r.applies(a.left[key]):
			keys[r] = append(keys[r], key)
		default:
			idle = append(idle, key)
		}
	}
	for i := range rules {
		if r := &rules[i]; keys[r] != nil {
			a.say(r.kind, "%s: %s", strings.Join(keys[r], ", "), r.consequence)
		}
	}
	if idle != nil {
		a.say(unneeded, "%s", strings.Join(idle, ", "))
	}
}
