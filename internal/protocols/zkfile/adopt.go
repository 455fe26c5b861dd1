package zkfile

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/cespare/xxhash/v2"

	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

const (
	ownPath    = "/zookeeper"
	configPath = ownPath + "/config"
	quotaPath  = ownPath + "/quota"
)

// Password returns the password that ZooKeeper gives to a session: 16 bytes of a java.util.Random that is seeded with the id.
func Password(session int64) (password []byte) {
	const secret, multiplier, increment = 0xB3415C00, 0x5DEECE66D, 0xB
	for seed := uint64(session^secret) ^ multiplier; len(password) < zkwire.PasswordBytes; {
		seed = seed*multiplier + increment
		password = append(password, byte(seed>>16), byte(seed>>24), byte(seed>>32), byte(seed>>40))
	}
	return password
}

// adopt turns the result of a replay into a tree. Members at the same position get the same one.
func (c *Contents) adopt(p *replay) (err error) {
	c.clearConfig(p.draft)
	c.mend(p.draft)
	countQuotas(p.draft)
	var sessions []znode.Session
	for id := range p.timeouts {
		sessions = append(sessions, znode.Session{ID: id, Attachment: 1, Hash: sha256.Sum256(Password(id))})
	}
	var oldest znode.Record
	var orphans tally
	for r := range p.draft.Records {
		if _, found := p.timeouts[r.Owner]; r.Owner != 0 && !found { // ZooKeeper deletes such a node when it starts
			orphans.add(r.Path)
			p.timeouts[r.Owner], sessions = 0, append(sessions, znode.Session{ID: r.Owner, Attachment: 1})
		}
		if r.Czxid > 0 && (oldest.Czxid == 0 || r.Czxid < oldest.Czxid) {
			oldest = r
		}
	}
	orphans.note(c, "ephemeral nodes whose session has ended go as soon as the cluster runs")
	c.Origin = xxhash.Sum64(fmt.Append(nil, oldest.Czxid, oldest.Ctime)) | 1
	c.Timeouts = p.timeouts
	c.Tree, err = p.draft.Finish(c.Position.Zxid(), sessions)
	return err
}

// A tally counts the nodes that a note concerns.
type tally struct {
	count int
	first string
}

func (t *tally) add(path string) { t.count, t.first = t.count+1, cmp.Or(t.first, path, "/") }

func (t *tally) note(c *Contents, text string) {
	if t.count > 0 {
		c.notef("%s (%d, such as %.200q)", text, t.count, t.first)
	}
}

// clearConfig empties the list of ZooKeeper's servers, to which Curator would otherwise connect. The node keeps its ACL.
func (c *Contents) clearConfig(d znode.Draft) {
	config, found := d.Get(configPath)
	if !found { // before ZooKeeper 3.5
		for r := range znode.New(0).Records {
			if r.Path == configPath {
				config = r
			}
		}
	}
	for line := range strings.Lines(config.Data) {
		key, addresses, _ := strings.Cut(line, "=")
		if id, ok := strings.CutPrefix(key, "server."); ok && !strings.Contains(addresses, ":observer") {
			c.Voters = append(c.Voters, id)
		}
	}
	if c.Servers = config.Data; config.Data != "" {
		c.notef("%s is emptied, so that no client is sent to ZooKeeper's addresses", configPath)
	}
	config.Data, config.Null, config.Version, config.Mzxid, config.Mtime = "", false, 0, 0, 0
	d.Put(&config)
}

// countQuotas brings the usage of each quota up to date. ZooKeeper does so without a transaction.
func countQuotas(d znode.Draft) {
	var stats []znode.Record
	for r := range d.Records {
		if above, ok := strings.CutSuffix(r.Path, "/zookeeper_stats"); ok && strings.HasPrefix(above, quotaPath+"/") {
			stats = append(stats, r)
		}
	}
	for _, r := range stats {
		nodes, bytes := usage(d, r.Path[len(quotaPath):strings.LastIndexByte(r.Path, '/')])
		r.Data, r.Null = fmt.Sprintf("count=%d,bytes=%d", nodes, bytes), false
		d.Put(&r)
	}
}

// usage returns the number of nodes at and below a path, and the size of their data.
func usage(d znode.Draft, path string) (nodes, bytes int) {
	for left := []string{path}; len(left) > 0; {
		path, left = left[len(left)-1], left[:len(left)-1]
		if r, found := d.Get(path); found {
			nodes, bytes = nodes+1, bytes+len(r.Data)
			for _, name := range d.Children(path) {
				left = append(left, path+"/"+name)
			}
		}
	}
	return nodes, bytes
}
