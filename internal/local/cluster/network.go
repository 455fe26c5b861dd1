package cluster

import (
	"errors"
	"io"
	"slices"
	"time"

	"veche/transport"
)

// Split cuts the network: the nodes in minority on one side, the rest on the
// other. An earlier split is healed first.
func (c *Cluster) Split(minority []int) {
	side := make([]int, len(c.Nodes))
	for _, i := range minority {
		side[i] = 1
	}
	c.mu.Lock()
	c.side = side
	c.mu.Unlock()
	for i, a := range c.Nodes {
		for j, b := range c.Nodes {
			l := Link{a.Name, b.Name}
			if side[i] != side[j] {
				c.net.Cut(l)
			} else {
				c.net.heal(l)
			}
		}
		if l := (Link{anonymous, a.Name}); len(minority) > 0 {
			c.net.Cut(l)
		} else {
			c.net.heal(l)
		}
	}
}

// Heal makes the network whole.
func (c *Cluster) Heal() {
	c.mu.Lock()
	c.side = nil
	c.mu.Unlock()
	c.net.HealAll()
}

// Sides returns on which side of a split each node is, or nil if the network is whole.
func (c *Cluster) Sides() []int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.side)
}

// Slow delays everything to and from node i, until Heal.
func (c *Cluster) Slow(i int, by time.Duration) {
	for _, n := range c.Nodes {
		if n != c.Nodes[i] {
			c.net.slow(Link{c.Nodes[i].Name, n.Name}, by)
			c.net.slow(Link{n.Name, c.Nodes[i].Name}, by)
		}
	}
}

// anonymous stands for the sender of a hello without an id, as when a listed voter asks another for its status.
// It may be on either side of a split, so a split cuts it off from all nodes.
const anonymous = ""

// identify reads a peer's hello and returns the name of its sender. Servers of other clusters
// are refused, since no link to them could be cut.
func (c *Cluster) identify(r io.Reader) (string, []byte, error) {
	hello, raw, err := transport.PeekHello(r)
	if err != nil {
		return "", raw, err
	}
	if hello.From == 0 {
		return anonymous, raw, nil
	}
	name, known := c.byID[hello.From]
	if !known {
		return "", raw, errStranger
	}
	return name, raw, nil
}

var errStranger = errors.New("the connection comes from a server of another cluster")
