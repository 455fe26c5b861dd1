package transport

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"veche/raft"
)

// journal records the lines of a log.
type journal struct {
	mu    sync.Mutex // guards: lines
	lines []string
}

func (j *journal) Write(b []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, string(b))
	return len(b), nil
}

func (j *journal) take() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	lines := j.lines
	j.lines = nil
	return lines
}

// warnings returns a logger for warnings and errors only.
func (j *journal) warnings() *slog.Logger {
	return slog.New(slog.NewTextHandler(j, &slog.HandlerOptions{Level: slog.LevelWarn}))
}

// Goal: a refusal is logged once on both sides, with both clusters and what to do, and then
// only counted. Once the right member listens at the address, it is reached at once if it
// dials this node, and within two seconds if it does not. Method: the address of member 2
// belongs to another cluster.
func TestRefusals_AreSaidOnceAndCounted(t *testing.T) {
	for _, calls := range []bool{false, true} {
		t.Run(fmt.Sprint("calls=", calls), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWires(t)
				var ours, theirs journal
				a := w.start(1, "a:1", func(c *Config) { c.Logger = ours.warnings() })
				b := w.start(2, "b:1", func(c *Config) { c.Cluster[0], c.Logger = 9, theirs.warnings() })
				a.SetPeer(2, "b:1")
				<-time.After(time.Minute)
				for name, j := range map[string]*journal{"dialer": &ours, "acceptor": &theirs} {
					lines := j.take()
					if len(lines) != 1 || !strings.Contains(lines[0], "01020300") || !strings.Contains(lines[0], "09020300") ||
						!strings.Contains(lines[0], "correct or remove the address") {
						t.Errorf("the %s logged %q", name, lines)
					}
				}
				refused, heard := b.Stats().Refused[RefusedCluster], a.laneStats(2, LaneBulk).Refused
				if refused < 3*30 || refused > 3*60 || heard < 30 || heard > 60 {
					t.Errorf("refused %d times in a minute, heard %d of one lane", refused, heard)
				}
				b.Close()
				b = w.start(2, "b:1", nil)
				most := refusedPause
				if calls {
					b.SetPeer(1, "a:1")
					most = 10 * time.Millisecond
				}
				if took := a.reaches(b); took > most {
					t.Errorf("the right member was reached after %v", took)
				}
			})
		})
	}
}

// Goal: another reason is logged at once, a line includes how often it has happened,
// everything that strangers do is one line a minute, and the number of lines is bounded.
// Method: the logLimiter alone.
func TestLogLimiter_OncePerReasonAndHour(t *testing.T) {
	var s logLimiter
	now := time.Unix(0, 0)
	n := notice{9, "host", "reason"}
	other := n
	other.reason = "other"
	for i, tt := range []struct {
		notice notice
		after  time.Duration
		times  int
	}{
		{n, 0, 1}, {n, noticeAgain - 1, 0}, {other, 0, 1}, {n, noticeAgain, 2},
		{notice{}, 0, 1}, {notice{}, strangersAgain - 2, 0}, {notice{}, strangersAgain - 1, 0}, {notice{}, strangersAgain, 3},
	} {
		if got := s.due(tt.notice, now.Add(tt.after)); got != tt.times {
			t.Fatalf("call %d: told of %d times, want %d", i, got, tt.times)
		}
	}
	lines := 0
	for i := range 10 * noticesMax {
		if s.due(notice{raft.NodeID(i), "flood", ""}, now.Add(noticeAgain)) > 0 {
			lines++
		}
	}
	if lines >= noticesMax || len(s.logged) != noticesMax {
		t.Fatalf("%d lines, %d entries", lines, len(s.logged))
	}
	if s.due(notice{1, "later", ""}, now.Add(2*noticeAgain)) != 1 || len(s.logged) != 1 {
		t.Fatalf("the table stays full: %d entries", len(s.logged))
	}
}

// Goal: a server that is not founded yet communicates with all, and names its cluster as
// soon as it has one; open connections stay. Method: two nodes without a cluster, then with
// one, then with different ones.
func TestSetCluster_IsNamedFromThenOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWires(t)
		unfounded := func(c *Config) { c.Cluster = raft.ClusterID{} }
		a, b := w.start(1, "a:1", unfounded), w.start(2, "b:1", unfounded)
		a.SetPeer(2, "b:1")
		b.SetPeer(1, "a:1")
		a.awaitOpen(run{2, 1}, 6)
		a.SetCluster(testCluster)
		a.connTo(b, LaneControl, b).Close() // a founded one and an unfounded one
		a.connTo(b, LaneBulk, b).Close()
		synctest.Wait()
		a.awaitOpen(run{2, 1}, 6)
		b.SetCluster(raft.ClusterID{9})
		<-time.After(time.Minute)
		if s := b.Stats(); s.RefusedTotal() != 0 || a.open(run{2, 1}) != 6 {
			t.Fatalf("a connection that was open did not stay: %+v", s)
		}
		a.connTo(b, LaneControl, b).Close()
		eventually(t, "a refusal", func() bool { s := b.Stats(); return s.Refused[RefusedCluster] > 0 })
		b.SetCluster(testCluster)
		a.awaitOpen(run{2, 1}, 6)
	})
}

// Goal: every sentence of a refusal is sent whole. Method: the longest names.
func TestCheckHello_SentencesFit(t *testing.T) {
	mine := Hello{Cluster: testCluster, From: 1<<64 - 1}
	theirs := Hello{From: 1<<64 - 2, To: 1<<64 - 1}
	longest := strings.Repeat("n", 64)
	bends := map[Refusal]func(h *Hello){
		RefusedCluster:  func(h *Hello) { h.Cluster[0] = 9 },
		RefusedReceiver: func(h *Hello) { h.To-- },
		RefusedSelf:     func(h *Hello) { h.From = mine.From },
		RefusedLane:     func(h *Hello) { h.Lane = 255 },
	}
	sentences := []string{copySentence(longest)}
	for want, bend := range bends {
		h := theirs
		bend(&h)
		got, sentence := checkHello(&mine, &h, func(raft.NodeID) string { return longest })
		if got != want {
			t.Errorf("judged %v, want %v", got, want)
		}
		sentences = append(sentences, sentence)
	}
	for _, s := range sentences {
		if len(s) == 0 || len(s) > sentenceMax || printable([]byte(s)) != s {
			t.Errorf("%d bytes: %q", len(s), s)
		}
	}
}

func TestHello_AReplacedMemberIsNoWrongAddress(t *testing.T) {
	named := func(id raft.NodeID) string { return []string{1: "a", 2: "b", 3: "b"}[id] }
	if refusal, text := checkHello(&Hello{From: 3}, &Hello{From: 1, To: 2}, named); refusal != RefusedReceiver || !strings.Contains(text, "replaces") {
		t.Errorf("refusal %v: %s", refusal, text)
	}
}

// Goal: a request for the member that had this address before is not taken for a wrong list, even if
// no name is known. Method: record two members at one address, as an old snapshot does.
func TestHello_APredecessorIsNoWrongAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, refusals := newWires(t), make(chan string, 1)
		w.start(3, "n:2", nil).SetPeer(2, "n:2")
		w.start(1, "n:1", func(c *Config) {
			c.Refused = func(_ raft.NodeID, _ Refusal, sentence string) {
				select {
				case refusals <- sentence:
				default:
				}
			}
		}).SetPeer(2, "n:2")
		if text := <-refusals; !strings.Contains(text, "replaces") {
			t.Error(text)
		}
	})
}
