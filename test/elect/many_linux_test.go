package elect

import (
	"fmt"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/cluster"
	"veche/internal/daemon/cli"
)

// Goal: a steward enters many queues by few transactions, and also if the server takes only small ones.
// Method: each transaction is one revision, and so one token.
func TestStdio_EntersManyQueuesInBatches(t *testing.T) {
	const elections = 120
	for name, c := range map[string]struct {
		serve       []string
		value       string
		least, most int // transactions
	}{
		"by default":          {nil, "a", elections / 32, elections/2 + 1},
		"with few operations": {[]string{"--max-txn-ops=2"}, "a", elections, elections},
		"with small requests": {[]string{"--max-request-bytes=64KiB"}, strings.Repeat("a", 40<<10), elections, elections},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStage(t, cluster.Options{Serve: c.serve})
			a, lines := s.application("--value="+c.value), ""
			for i := range elections {
				lines += fmt.Sprintf("campaign job%d\n", i)
			}
			a.say(strings.TrimSpace(lines))
			names, tokens := map[string]bool{}, map[string]bool{}
			for range elections {
				words := strings.Fields(a.out.await("elected job"))
				names[words[1]], tokens[words[2]] = true, true
			}
			conn := must(cli.Dial(t.Context(), s.Endpoints()[0]))
			defer conn.Close()
			keys := must(pb.NewKVClient(conn).Range(t.Context(), &pb.RangeRequest{Key: []byte("job"), RangeEnd: []byte("joc"), CountOnly: true}))
			if len(names) != elections || keys.GetCount() != elections || len(tokens) < c.least || len(tokens) > c.most {
				t.Errorf("%d elections with %d keys have taken %d transactions", len(names), keys.GetCount(), len(tokens))
			}
		})
	}
}
