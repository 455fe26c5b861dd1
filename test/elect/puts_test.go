package elect

import (
	"fmt"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: puts to one key keep their order, and each gets its own answer, also if only the latest is sent.
func TestPuts_ToOneKeyKeepTheirOrder(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 1, func(bed *testbed.Cluster) {
		a := application(bed, "a")
		token := a.Win("job")
		a.Member().Delay(5*time.Millisecond, bed.Members[0])
		for _, puts := range []int{10, 300} {
			for n := range puts {
				a.Say("put %d job %d k %[1]d", n, token)
			}
			a.Say("put %d job %d k %s", puts, token, strings.Repeat("v", 4<<20))
			for answered := map[string]bool{}; len(answered) <= puts; {
				line := a.MustHear()
				if strings.HasPrefix(line, "ok ") == strings.Contains(line, "large") || answered[line] {
					bed.Fatalf("an answer is %q", line)
				}
				answered[line] = true
			}
			bed.Members[0].MustHave("k", fmt.Sprint(puts-1))
		}
	})
}

// Goal: a put that hangs holds a later write to its key back for only a TTL. Method: the link loses its large value.
func TestPuts_PassOneThatHangs(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 3, func(bed *testbed.Cluster) {
		a := application(bed, "a", "--ttl=2s")
		token := a.Win("job")
		a.Member().LoseLarge(8<<10, bed.Members[:3]...)
		a.Say("put 1 job %d k %s\ndelete 2 k", token, strings.Repeat("v", 64<<10))
		a.MustHear("ok 2")
		a.MustHear("unknown 1")
	})
}

// Goal: 10,000 puts take less than a tenth of their round trips. None is refused, and the term goes on.
func TestPuts_ComeInThousands(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testbed.Virtual(t, 3, func(bed *testbed.Cluster) {
		const puts, roundTrip = 10_000, 10 * time.Millisecond
		a := application(bed, "a")
		token := a.Win("job")
		a.Member().Delay(roundTrip/2, bed.Members[:3]...)
		began := time.Now()
		for n := range puts {
			a.Say("put %d job %d k%[1]d %0200[1]d", n, token)
		}
		for range puts {
			if line := a.MustHear(); !strings.HasPrefix(line, "ok ") {
				bed.Fatalf("an answer is %q", line)
			}
		}
		if took := time.Since(began); took > puts*roundTrip/10 {
			bed.Errorf("the puts have taken %v", took)
		}
	})
}

// Goal: an erase that arrives after its term deletes nothing. Method: its candidate's key is deleted
// while it is on its way.
func TestErase_HasAFence(t *testing.T) {
	t.Parallel()
	testbed.Virtual(t, 1, func(bed *testbed.Cluster) {
		a, server := application(bed, "a"), bed.Members[0]
		token := a.Win("job")
		server.Put("k", "v", 0)
		a.Member().Delay(100*time.Millisecond, server)
		a.Say("erase 1 job %d k", token)
		bed.Pass(time.Millisecond)
		_, err := pb.NewKVClient(server.Conn()).DeleteRange(bed.Context(),
			&pb.DeleteRangeRequest{Key: []byte("job/"), RangeEnd: []byte("job0")})
		testenv.Check(bed, err)
		a.MustHear("deposed 1")
		server.MustHave("k", "v")
	})
}
