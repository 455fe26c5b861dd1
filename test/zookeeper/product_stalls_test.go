package zookeeper

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/state/zkwire"
)

const smallContainer = 128 << 20

// Goal: a client that stalls with memory for requests loses its connection, and others get that memory. Method: it stops
// within a large frame, or reads no reply after one.
func TestStalledClient_GivesUpItsRequests(t *testing.T) {
	large := strings.Repeat("x", 1_000_000)
	var half, whole zkwire.Writer
	half.Bytes = append(binary.BigEndian.AppendUint32(nil, 1_000_000), large[:500_000]...)
	whole.Request(&zkwire.Request{Xid: 1, Op: zkwire.OpMulti, Parts: slices.Repeat([]zkwire.Request{set("/", "")}, 45_000)})
	t.Parallel()
	for limit, sent := range map[string][]byte{"stalled_request": half.Bytes, "stalled_response": whole.Bytes} {
		t.Run(limit, func(t *testing.T) {
			virtual(t, 1, testbed.Options{Memory: smallContainer}, func(bed *testbed.Cluster) {
				n1 := bed.Members[0]
				stalled := open(bed, n1, patient)
				must(stalled.Write(sent))
				bed.Until("it holds memory", func() bool { return metricAt(bed, n1, `veche_limit_used{limit="request_memory"}`) > 1e6 })
				bed.Until("a large write is served", func() bool { // it waits only for a time, and the stall begins with the reply
					r, err := open(bed, n1, patient).Do(set("/", large))
					return err == nil && r.Code == zkwire.OK
				})
				if metricAt(bed, n1, `veche_limit_reached_total{limit="`+limit+`"}`) != 1 {
					bed.Error("the stall is not counted")
				}
				stalled.awaitHangUp()
				awaitNoCharges(bed, n1)
			})
		})
	}
}

// Goal: clients that read no events lose their connections before they use up the memory for watchers, and one that reads loses no event.
func TestStalledClient_LeavesMemoryForWatchers(t *testing.T) {
	testenv.Long(t)
	const stalls, batch = 3, 20
	virtual(t, 1, testbed.Options{Memory: smallContainer}, func(bed *testbed.Cluster) {
		n1 := bed.Members[0]
		path, everything := "/"+strings.Repeat("x", 20_000), zkwire.Request{Op: zkwire.OpAddWatch, Path: "/", Number: 1}
		c := livelyAt(bed, n1)
		c.expectAll(create(path, "", 0), everything)
		for range stalls {
			open(bed, n1, patient).expect(zkwire.OK, everything)
		}
		bed.Until("the stalled clients are disconnected", func() bool {
			c.Events = nil
			if c.expectAll(slices.Repeat([]zkwire.Request{set(path, "")}, batch)...); len(c.Events) != batch {
				bed.Fatalf("got %d events for %d changes", len(c.Events), batch)
			}
			if used, most := metricAt(bed, n1, `veche_limit_used{limit="watchers"}`), metricAt(bed, n1, `veche_limit_max{limit="watchers"}`); used > most*3/4 {
				bed.Fatalf("they hold %v of %v bytes", used, most)
			}
			return metricAt(bed, n1, `veche_limit_reached_total{limit="zookeeper_events"}`) == stalls
		})
		testenv.Check(bed, c.Close())
		awaitNoCharges(bed, n1)
	})
}
