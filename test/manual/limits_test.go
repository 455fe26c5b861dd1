package manual

import (
	"fmt"
	"go/ast"
	goconstant "go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"veche/internal/consensus/capacity"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/server"
	"veche/internal/protocols/etcdapi"
	"veche/internal/protocols/jaas"
	"veche/internal/protocols/zkapi"
	"veche/internal/protocols/zkauth"
	"veche/internal/protocols/zkconn"
	"veche/internal/protocols/zkfile"
	"veche/internal/service"
	"veche/internal/service/listen"
	"veche/internal/service/memory"
	"veche/internal/service/monitor"
	"veche/internal/service/watch"
	"veche/internal/state/store"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// A namedLimit is the row of a listen.Limit.
type namedLimit struct {
	limit          listen.Limit
	value, setting string
	effect         string // if the client gets no error from package etcdapi
}

// remedy matches the advice with which an error ends. A reader who looks the error up has it already.
var remedy = regexp.MustCompile(`; (use|try|ask|read) .*`)

// Goal: the reference has every limit that can refuse a client, with the values and errors of the program.
func TestReference_Limits(t *testing.T) {
	var machine, named, other Reference
	machineTable(t, &machine)
	named.Table("Name", "Limit", "The client gets", "Setting")
	listed := map[listen.Limit]bool{}
	for _, row := range namedLimits(t) {
		text := Code(remedy.ReplaceAllString(etcdapi.LimitError(row.limit), "; …"))
		if (text == "") == (row.effect == "") {
			t.Errorf("%s has the error %q and the effect %q", row.limit, text, row.effect)
		}
		named.Row(Code(string(row.limit)), row.value, text+row.effect, row.setting)
		listed[row.limit] = true
	}
	for limit := range listen.Limits {
		if !listed[limit] {
			t.Errorf("the limit %s has no row", limit)
		}
	}
	other.Table("What", "Limit", "Beyond it", "Setting")
	for _, row := range otherLimits(t) {
		other.Row(row[:]...)
	}
	CheckTables(t, "metrics.md", "Limits", &machine, &named, &other)
}

// Goal: the numbers in the prose of the page on limits are those of the program.
func TestLimits_ProseHasTheProgramsNumbers(t *testing.T) {
	page := strings.Join(strings.Fields(Read(t, ReferenceDir+"/metrics.md")), " ")
	seconds := func(dir, name string) float64 { return time.Duration(declared(t, dir, name)).Seconds() }
	for _, phrase := range []string{
		fmt.Sprintf("once in %g s", seconds("internal/service/listen", "refusalsEvery")),
		"renewals | " + size(listen.ConnBytes),
		"without TLS | " + size(listen.PlainBytes+listen.StreamBytes),
		"A stream | " + size(listen.StreamBytes),
		"A watcher | " + size(declared(t, "internal/service/watch", "watcherBytes")),
		fmt.Sprintf("again within %g s", 3*seconds("internal/service/listen", "repayEvery")),
		fmt.Sprintf("one in %d connections", listen.ReservePart),
		fmt.Sprintf("up to %g h", etcdapi.RoomWait.Hours()),
		fmt.Sprintf("less than %s in %g s", size(listen.ProgressMin), listen.StallMax.Seconds()),
		"more than " + size(watch.QueueMax) + " behind",
		fmt.Sprintf("nothing for %d s", capacity.HoldStallMillis/1000),
	} {
		if !strings.Contains(page, phrase) {
			t.Errorf("metrics.md does not say %q", phrase)
		}
	}
}

// machineTable adds the limits that derive from memory, for some containers.
func machineTable(t *testing.T, r *Reference) {
	containers := []int64{256 << 20, 512 << 20, 1 << 30, 4 << 30, 16 << 30}
	header := []string{"In a container of"}
	for _, c := range containers {
		header = append(header, size(c))
	}
	r.Table(header...)
	about := func(n int64) string { return fmt.Sprintf("%d MiB", n>>20) }
	watcher := declared(t, "internal/service/watch", "watcherBytes")
	// span returns how many things of a size fit into bytes, without and with the loan.
	span := func(m *listen.Memory, bytes, each int64) string {
		return fmt.Sprintf("%d–%d", bytes/each, (bytes+m.Loan.Max())/each)
	}
	for _, row := range []struct {
		what string
		of   func(m *listen.Memory, all int64) any
	}{
		{"Connections with TLS", func(m *listen.Memory, _ int64) any { return span(m, m.Conns.Max, listen.ConnBytes) }},
		{"Connections with TLS, a watch and a lease each", func(m *listen.Memory, _ int64) any {
			return span(m, m.Open.Max/8*7, listen.ConnBytes+listen.StreamBytes+watcher)
		}},
		{"Connections without TLS, with a watch each", func(m *listen.Memory, _ int64) any {
			unpaid := listen.PlainBytes + listen.StreamBytes + watcher
			paid, step := unpaid+listen.StreamBytes, m.Loan.Max()/6 // the first and the last pay for renewals
			return fmt.Sprintf("%d–%d", m.Open.Max/8*7/paid, (m.Open.Max/2+step)/paid+(m.Open.Max/8*3+5*step)/unpaid)
		}},
		{"Further connections of the reserve", func(m *listen.Memory, _ int64) any { return m.SpareConns }},
		{"Watch streams", func(m *listen.Memory, _ int64) any { return span(m, m.Streams.Max, listen.StreamBytes) }},
		{"Watchers", func(m *listen.Memory, _ int64) any { return span(m, m.Watchers.Max, watcher) }},
		{"Lock waiters", func(m *listen.Memory, _ int64) any {
			return span(m, m.Waiters.Max, listen.StreamBytes+declared(t, "internal/protocols/etcdapi", "requestOverhead"))
		}},
		{"Requests for keys in progress", func(m *listen.Memory, _ int64) any { return m.RequestsMax }},
		{"Memory for requests", func(m *listen.Memory, _ int64) any { return about(m.Requests.Max) }},
		{"Memory for responses up to " + size(declared(t, "internal/protocols/etcdapi", "smallAnswer")), func(m *listen.Memory, _ int64) any { return about(m.Answers.Max) }},
		{"Memory for larger responses", func(m *listen.Memory, _ int64) any { return about(m.Large.Max) }},
		{"The store without its large values", func(_ *listen.Memory, all int64) any { return about(capacity.Divide(all).Quota) }},
		{"The same once those are on disk", func(_ *listen.Memory, all int64) any {
			s := capacity.Divide(all)
			return about(s.Quota - s.OfLarge(s.Values, true))
		}},
	} {
		cells := []string{row.what}
		for _, c := range containers {
			all := c / 10 * 9
			m := listen.NewMemory(all)
			m.Loan = memory.Limit{Bytes: all}.NewLoan()
			cells = append(cells, fmt.Sprint(row.of(m, all)))
		}
		r.Row(cells...)
	}
}

func namedLimits(t *testing.T) []namedLimit {
	const above = "see above"
	return []namedLimit{
		{limit: listen.LimitConnections, value: fmt.Sprintf("%s; on the HTTP port up to %d, "+
			"or a 32nd of the files if that is more", above, listen.HTTPConnsMax), setting: "`ulimit -n`"},
		{limit: listen.LimitAddressShare, effect: "a closed connection",
			value: "a quarter of the connections or of their memory for one address, when a ZooKeeper client needs one"},
		{limit: listen.LimitHandshakes, value: fmt.Sprintf("%v until the first bytes, less if very many connect at once", listen.HandshakeMax), effect: "a closed connection"},
		{limit: listen.LimitStreams, value: above + "; readers of `/events` count too"},
		{limit: listen.LimitWatchers, value: above},
		{limit: listen.LimitWaiters, value: above},
		{limit: listen.LimitRequests, value: fmt.Sprintf("%s; and %d writes of %s in all, or %d reads, that wait for "+
			"a quorum", above,
			declared(t, "internal/consensus/replica", "pendingMax"), size(declared(t, "internal/consensus/replica", "pendingBytesMax")), declared(t, "internal/consensus/replica", "readsMax"))},
		{limit: listen.LimitRequestMemory, value: fmt.Sprintf("%s; a request counts %d times, in JSON %d times, and may be half as large as that memory", above,
			declared(t, "internal/protocols/etcdapi", "requestCopies"), declared(t, "internal/protocols/etcdapi", "gatewayCopies"))},
		{limit: listen.LimitRequestSize, value: fmt.Sprintf("%s, at most %s; %s for requests without values; "+
			"on a gRPC stream of watches or renewals, the error is `grpc: received message larger than max`",
			size(server.DefaultRequestBytes), size(server.RequestBytesMax), size(etcdapi.SmallRequest)), setting: "`--max-request-bytes`"},
		{limit: listen.LimitFrameSize, value: fmt.Sprintf("%d bytes in a frame of a ZooKeeper client, at most %s; more than the default only up to half of the memory for requests", zkwire.FrameMax, size(declared(t, "internal/protocols/zkapi", "FrameCeiling"))),
			setting: "`--zookeeper-max-buffer`", effect: "a closed connection"},
		{limit: listen.LimitClientConns, value: "none", setting: "`--zookeeper-max-client-connections`", effect: "a closed connection"},
		{limit: listen.LimitBacklog, value: fmt.Sprintf("for the unread events of a client's persistent watches, one part in %d of the free memory for watchers, once half of that memory is in use", declared(t, "internal/protocols/zkconn", "backlogPart")), effect: "a closed connection"},
		{limit: listen.LimitStalledRequest, value: fmt.Sprintf("less than %s in %v", size(listen.ProgressMin), listen.BodyMax)},
		{limit: listen.LimitAnswerMemory, value: above},
		{limit: listen.LimitAnswerSize, value: fmt.Sprintf("the memory for larger responses, in which each key counts %d bytes more; RangeStream has no limit", declared(t, "internal/protocols/etcdapi", "recordBytes"))},
		{limit: listen.LimitStalledAnswer, value: fmt.Sprintf("a stall while others wait; over HTTP also %s without progress", whole(listen.HTTPWriteMax)), effect: "a closed connection"},
		{limit: listen.LimitBackups, value: fmt.Sprintf("%d at a time; one that has stalled gives way, and a slow one ends if the store needs its memory or its disk space", listen.BackupsMax)},
		{limit: listen.LimitDashboards, value: fmt.Sprintf("%d open pages", monitor.DashboardReadersMax), effect: "status 503"},
		{limit: listen.LimitLogins, value: fmt.Sprintf("%d that wait for the hash of a password; "+
			"once half as many wait, 8 for each user and address",
			declared(t, "internal/service/auth", "loginsMax")), setting: "`--bcrypt-cost`"},
		{limit: listen.LimitTxnOps, value: fmt.Sprintf("%d in each list, at most %d", store.TxnOpsMax, store.LargeTxnOpsMax), setting: "`--max-txn-ops`"},
		{limit: listen.LimitTxnCost, value: fmt.Sprintf("the size of the store and %s, of what is returned, "+
			"compared or sorted by value; in a transaction that writes in any branch, such a sort at a given revision "+
			"counts as if it returned the largest values", size(store.TxnCostMax))},
		{limit: listen.LimitLeaseTTL, value: fmt.Sprintf("%d s", store.LeaseTTLMax)},
		{limit: listen.LimitQuota, value: "none; " + size(server.DefaultQuota) + " in etcd mode",
			setting: "`--quota-backend-bytes`"},
		{limit: listen.LimitMemory, value: "see [Storage limits](../operate/operations.md#storage-limits)"},
		{limit: listen.LimitDisk, value: "see [Storage limits](../operate/operations.md#storage-limits)"},
		{limit: listen.LimitLog, value: fmt.Sprintf("at most a tenth of the memory and a 16th of the disk; "+
			"a write waits for a snapshot until it times out, %v at most",
			time.Duration(capacity.LogTimeout)), setting: "`--max-log-bytes`"},
		{limit: listen.LimitLearners, value: strconv.Itoa(service.LearnersMax)},
	}
}

func otherLimits(t *testing.T) [][4]string {
	duration := func(dir, name string) string { return time.Duration(declared(t, dir, name)).String() }
	return [][4]string{
		{"Time of a request", server.DefaultRequestTimeout.String() +
			", or 5s plus the upper end of `--election-timeout` if that is more, " +
			"without its transfer and its wait for memory or a lock",
			Code(etcdapi.ErrorText(service.ErrTimeout)), "`--election-timeout`"},
		{"Wait of a new write for a leader", duration("internal/service", "leastTimeout") +
			" from when its loss is noticed, or three times the upper end of the current election timeout " +
			"if that is more",
			"`etcdserver: no leader`", "`--election-timeout`"},
		{"Shortest lease", fmt.Sprintf("%d s; %d ms with the gRPC metadata `veche-ttl-ms`, which the response header confirms", store.LeaseTTLMin, store.LeaseMillisMin), "a shorter one in seconds is extended", ""},
		{"Lock or election without a lease", fmt.Sprintf("%d s", service.ClaimTTL), "it ends", ""},
		{"Nesting of transactions", fmt.Sprintf("%d levels", store.TxnDepthMax), "as `txn_operations`", ""},
		{"Users and roles", size(store.AuthSizeMax) + " in all", "the change is refused", ""},
		{"Keys that one request deletes", "as many as the free memory allows, on a server whose store is above its memory limit", "an error with the memory needed; delete in parts", ""},
		{"Open files of the process", fmt.Sprintf("at least %d", declared(t, "internal/daemon", "leastOpen")), "the server does not start", "`ulimit -n`"},
		{"Password", fmt.Sprintf("%d bytes", declared(t, "internal/service/auth", "passwordBytesMax")), "an error, as in etcd", ""},
		{"Members", fmt.Sprintf("%d at bootstrap; %d changes in one request",
			cli.MaxMembers, declared(t, "internal/service", "changesMax")), "an error", ""},
		{"Requests and streams of one gRPC connection", "more than the server admits", "they wait at the client; all requests in JSON count as one connection", "`--max-concurrent-streams`"},
		{"Requests of one connection that offers both h2 and http/1.1, as proxies do", strconv.Itoa(listen.HTTP2StreamsMax), "the proxy opens another connection", ""},
		{"Pings of a gRPC client", "one in " + etcdapi.PingMin.String() +
			"; one in 2h while it has no request or stream open",
			"`too_many_pings` and a closed connection", "`--grpc-keepalive-min-time`"},
		{"Answer to the server's ping", fmt.Sprintf("%v, after %s of silence", etcdapi.PingWait, whole(etcdapi.PingEvery)), "a closed connection", "`--grpc-keepalive-timeout`, `--grpc-keepalive-interval`"},
		{"Connection without requests", whole(listen.IdleMax), "it is closed; clients connect again", ""},
		{"Headers", fmt.Sprintf("%s, over HTTP within %v", size(listen.HeaderBytesMax), listen.HTTPHeaderMax), "status 431, or a reset stream or connection", ""},
		{"Requests for `/metrics`", fmt.Sprintf("%d at a time", monitor.ScrapesMax), "status 503", ""},
		{"Events kept for `/events`", strconv.Itoa(monitor.JournalRing) + ", and only the latest steps of pre-votes",
			"an event `gap`", ""},
		{"A page of ZooKeeper's tree in the dashboard", fmt.Sprintf("%d rows, %s of a name, %s of data", monitor.TreeRows, size(monitor.TreeNameShown), size(monitor.TreeDataShown)), "a next page; names and data are cut", ""},
		{"TTL of a ZooKeeper node", fmt.Sprintf("%d ms, almost 35 years", znode.TTLMax), "the code -8", ""},
		{"Timeout of a ZooKeeper session", fmt.Sprintf("%v to %v", zkapi.DefaultTimeoutMin, zkapi.DefaultTimeoutMax), "the nearest one is granted", "`--zookeeper-session-timeout`"},
		{"Reply to a ZooKeeper client", size(zkconn.AnswerMax) + ", or `response_size` if that is less", "the code -1", ""},
		{"Identities of a ZooKeeper connection", size(zkauth.IdentityBytesMax) + " in all", "the code -115 and a closed connection", ""},
		{"Login of a ZooKeeper client, if one is required", fmt.Sprintf("its session's timeout, and %v at most", listen.HandshakeMax), "a closed connection", ""},
		{"JAAS file", size(jaas.FileBytesMax), "the server does not start", ""},
		{"Transaction or value in the files of a ZooKeeper", size(zkfile.FieldMax), "the import is refused", ""},
		{"New ZooKeeper sessions while the store is full", fmt.Sprintf("%d within the longest timeout", declared(t, "internal/protocols/zkapi", "spareSessions")), "a closed connection", ""},
	}
}

// declared returns a constant of a package's limits.go that is made of numbers and units of time.
func declared(t *testing.T, dir, name string) int64 {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "", Read(t, dir+"/limits.go"), parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	units := strings.NewReplacer("time.Millisecond", "1e6", "time.Second", "1e9", "time.Minute", "60e9")
	for node := range ast.Preorder(file) {
		if spec, ok := node.(*ast.ValueSpec); ok && spec.Names[0].Name == name {
			value, err := types.Eval(files, nil, token.NoPos, units.Replace(types.ExprString(spec.Values[0])))
			if err != nil {
				t.Fatalf("%s.%s: %v", dir, name, err)
			}
			n, _ := goconstant.Int64Val(goconstant.ToInt(value.Value))
			return n
		}
	}
	t.Fatalf("%s/limits.go has no constant %s", dir, name)
	return 0
}

// size returns bytes in the largest unit that fits.
func size(bytes int64) string {
	n, unit := float64(bytes)/1024, "KiB"
	for _, larger := range []string{"MiB", "GiB"} {
		if n >= 1024 {
			n, unit = n/1024, larger
		}
	}
	return fmt.Sprintf("%g %s", n, unit)
}

// whole returns a duration of whole minutes or hours without its zeros.
func whole(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.String())
}
