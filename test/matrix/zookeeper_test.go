//go:build matrix && linux

package matrix

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
)

var zooKeeper = peer{name: "ZooKeeper", start: startZooKeeper, role: zooKeeperRole, fill: fillNodes, warmUp: 8 * time.Second}

func startZooKeeper(s *side) {
	if s.ours {
		s.Found(s.Members...)
		return
	}
	lines := ""
	for i, m := range s.Members {
		lines += zktest.ServerLine(i+1, m.PeerAddr(), m.HTTPAddr())
	}
	for i, m := range s.Members {
		testenv.Check(s, zktest.WriteSettings(filepath.Dir(m.Dir()), i+1, m.ZooKeeperAddr(), lines))
		m.Exec("java", "-cp", zktest.ClassPath, "-Dzookeeper.jmx.log4j.disable=true", "org.apache.zookeeper.server.quorum.QuorumPeerMain", "./zoo.cfg")
	}
}

func zooKeeperRole(m *testbed.Member) (serves, leads bool) {
	answer := zktest.Srvr(m.ZooKeeperAddr(), 5*time.Second)
	return strings.Contains(answer, "Mode: "), strings.Contains(answer, "Mode: leader")
}

func node(k int) string { return fmt.Sprintf("/%d/node-%d", k/group, k%group) }

func create(path string, bytes int, flags int32) zkwire.Request {
	return zkwire.Request{Op: zkwire.OpCreate, Path: path, Data: noise(bytes), ACL: zktest.Open, Number: flags}
}

func set(path string, bytes int) zkwire.Request {
	return zkwire.Request{Op: zkwire.OpSet, Path: path, Data: noise(bytes), Number: zkwire.AnyVersion}
}

// fillNodes creates, sets and gets each node through one of the members, so that Java compiles the code of all.
func fillNodes(s *side) {
	var sessions []*session
	for _, m := range s.Members {
		sessions = append(sessions, s.open(m))
	}
	must(sessions[0].do(create("/other", 0, 0)))
	var all errgroup.Group
	all.SetLimit(inFlightMax)
	for k := range s.keys() {
		if k%group == 0 {
			must(sessions[0].do(create(path.Dir(node(k)), 0, 0)))
		}
		all.Go(func() error {
			c := sessions[k%len(sessions)]
			return errors.Join(errOf(c.do(create(node(k), 0, 0))), errOf(c.do(set(node(k), stored))), errOf(c.do(zkwire.Request{Op: zkwire.OpGet, Path: node(k)})))
		})
	}
	testenv.Check(s, all.Wait())
}

func (s *side) open(m *testbed.Member) *session {
	c, err := openSession(m)
	testenv.Check(s, err)
	s.Cleanup(func() { _ = c.Close() })
	return c
}

// setsAndGets has one set in so many requests.
func setsAndGets(oneIn int) func(*side) work {
	return func(s *side) work {
		all := connect(s, s.open)
		return requests(func(caller int) error {
			q := zkwire.Request{Op: zkwire.OpGet, Path: node(rand.N(s.keys()))}
			if rand.N(oneIn) == 0 {
				q = set(q.Path, small)
			}
			return errOf(all[caller].do(q))
		})
	}
}

func setsBesideLarge(s *side) work {
	c, q := s.open(s.memberOf(0)), set("/other", large)
	return setsAndGets(1)(s).beside(time.Second/5, func() error { return errOf(c.do(q)) })
}

// shortSessions connect, create an ephemeral node, and close.
func shortSessions(s *side) work {
	return requests(func(caller int) error {
		c, err := openSession(s.memberOf(caller))
		if err != nil {
			return err
		}
		return errors.Join(errOf(c.do(create("/other/", small, zkwire.Ephemeral|zkwire.Sequential))), errOf(c.do(zkwire.Request{Op: zkwire.OpClose})), c.Close())
	})
}

// lockRecipe takes and releases a lock as Curator does: each waiter watches the node before its own.
func lockRecipe(s *side) work {
	all := connect(s, s.open)
	return requests(func(caller int) error {
		c := all[caller]
		r, err := c.do(create("/other/", 0, zkwire.Ephemeral|zkwire.Sequential))
		for own := r.Text(); err == nil; {
			if r, err = c.do(zkwire.Request{Op: zkwire.OpChildren, Path: "/other"}); err != nil {
				break
			}
			queue := slices.Sorted(slices.Values(r.Texts()))
			ahead := slices.Index(queue, path.Base(own))
			if ahead == 0 {
				return errOf(c.do(zkwire.Request{Op: zkwire.OpDelete, Path: own, Number: zkwire.AnyVersion}))
			}
			if r, err = c.do(zkwire.Request{Op: zkwire.OpGet, Path: "/other/" + queue[ahead-1], Watch: true}); err == nil {
				<-c.events
			} else if r.Code == zkwire.NoNode {
				err = nil
			}
		}
		return err
	})
}
