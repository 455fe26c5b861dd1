//go:build faults && linux

package faults

import (
	"fmt"
	"time"
)

// farApart starts servers without settings a round trip of 320 ms apart. They elect a leader that
// stays, each takes writes and reads, and veche status agrees. When they are near again, the
// election timeout is the usual one.
func farApart(s *stage) error {
	all := s.everyone()
	for _, i := range all {
		s.nodes[i].kill()
	}
	s.oneWay(all, all, link{delay: 160 * time.Millisecond, jitter: 5 * time.Millisecond})
	began := time.Now()
	if err := s.startAll(); err != nil {
		return err
	}
	if err := s.allServe(); err != nil {
		return err
	}
	took := time.Since(began)
	leader, term, err := s.awaitLeader()
	if err != nil {
		return err
	}
	for _, i := range all {
		for _, command := range [][]string{{"put", "far", "away"}, {"get", "far"}, {"status"}} {
			if code, said := s.veche(append(command, "--endpoints", s.endpoints(i))...); code != 0 {
				return fmt.Errorf("veche %s at %s: %s", command[0], s.nodes[i].name, said)
			}
		}
	}
	v := s.view(leader)
	if v == nil || v.Term != term || v.ElectionTimeoutMS[0] < 600 {
		return fmt.Errorf("%s led in term %d, and now reports %+v", s.nodes[leader].name, term, v)
	}
	s.note = fmt.Sprintf("all serve after %d ms; election timeout %d ms", took.Milliseconds(), v.ElectionTimeoutMS[0])
	s.wire.clear()
	return await("the election timeout shrinks", 4*settleMax, func() bool {
		now := s.view(leader)
		return now != nil && now.ElectionTimeoutMS[0] < v.ElectionTimeoutMS[0]
	})
}
