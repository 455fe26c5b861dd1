package daemon

import (
	"encoding/hex"
	"errors"
	"os"
	"slices"
	"strings"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/config"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/server"
	"veche/raft"
	"veche/wal"
)

// etcd's runbooks act on the folder member of a data directory: they remove it before a member is replaced,
// and put there what etcdutl has restored. A server in etcd's place keeps its data beside that folder, so it
// does the rest at its next start. Its files are deleted only if its own cluster has replaced it, and each other member says that it lacks no value.

// etcdRestored returns what etcdutl has written, if this server is to start on that.
func (c *Setup) etcdRestored() *datadir.EtcdRestored {
	if !c.EtcdDirectory || c.RestoreEtcd == nil {
		return nil
	}
	return datadir.FindEtcdRestored(c.DataDir, c.EtcdWALDir)
}

// takeEtcdRestore restores the database that etcdutl has written, for the members that it was given.
func (s *start) takeEtcdRestore() error {
	dir, found := s.cfg.DataDir, s.cfg.etcdRestored()
	if datadir.HalfAside(dir) {
		if _, err := s.setAside(); err != nil {
			return err
		}
	}
	if found == nil {
		return nil
	}
	r, err := s.cfg.restorationOf(found)
	if err != nil {
		return err
	}
	if datadir.Exists(dir, "identity") {
		if err := datadir.EndTaking(dir); err != nil {
			return cli.DiskError(err, dir, "nothing was restored")
		}
		kept, err := s.setAside()
		if err != nil {
			return err
		}
		s.Log.Warn("the restored data replace those that this server had; remove these when you no longer need them", "kept", kept)
	}
	s.Log.Info("restoring what etcdutl has written", "dir", dir, "members", r.Cluster)
	var report strings.Builder
	r.Out, r.Progress = &report, s.progress
	if r.File, err = found.Take(); err != nil {
		err = cli.DiskError(err, dir, "nothing was restored")
	} else {
		err = s.cfg.RestoreEtcd(s.ctx, r)
	}
	if err != nil {
		s.Log.Warn("etcdutl's files are not restored, and the next start tries again. If the error names a flag, give it to veche restore, with the snapshot that etcdutl had")
		if stuck := found.PutBack(); stuck != nil {
			s.Log.Warn("etcdutl's files are not back in their place; the next start goes on with them", "err", stuck)
		}
		return err
	}
	for line := range strings.Lines(report.String()) {
		if strings.HasPrefix(line, " ") || strings.Contains(line, "warning:") { // the others say how to start the server
			s.Log.Info("restored", "result", strings.Join(strings.Fields(line), " "))
		}
	}
	s.Log.Info("etcdutl's files are restored, and may be removed once the cluster serves", "file", r.File)
	s.imported = true
	return nil
}

// restorationOf returns the restore that gives the cluster which etcdutl was asked for.
func (c *Setup) restorationOf(found *datadir.EtcdRestored) (config.EtcdRestore, error) {
	r := config.EtcdRestore{Dir: c.DataDir, Name: found.Self.Name}
	members := found.Members
	if c.ForceNew {
		members = append(members[:0:0], found.Self)
	}
	switch {
	case c.mayOwn(wal.Identity{Name: r.Name}):
	case len(members) == 1: // etcdutl's default name; the server tells its own address
		r.Name = c.Name
		return r, nil
	default:
		return r, cli.Usagef("etcdutl has restored the data directory %s for %s, and this is %s; nothing was changed. Restore it with this server's --name", c.DataDir, r.Name, c.Name)
	}
	var list []string
	for _, m := range members {
		for _, url := range m.PeerURLs {
			list = append(list, m.Name+"="+url)
		}
	}
	r.Cluster = strings.Join(list, ",")
	return r, nil
}

// yieldToSuccessor empties the data directory if its folder member was removed, and the cluster waits for a
// new member in this one's place. Either alone may be an accident.
func (s *start) yieldToSuccessor() error {
	c := s.cfg
	if !c.EtcdDirectory || !datadir.Released(c.DataDir) {
		return nil
	}
	id, _, unreadable := wal.ReadIdentity(wal.OS(), c.DataDir)
	fate := s.askFate(id.Member) // the successor may have another name
	if fate == filesUsed && unreadable == nil && !c.mayOwn(id) {
		return nil // identify refuses it
	}
	if fate == filesUsed {
		s.Log.Warn("the folder member was removed, but this server's data are beside it, and it starts with them. It gives them up only with "+
			"--initial-cluster-state=existing, after etcdctl member remove and member add. Do not empty the directory instead: "+
			"the cluster would refuse this server until it is replaced, and could lose its majority. "+
			"To end this warning, remove the file member-removed", "dir", c.DataDir)
		return nil
	}
	outdated := fate == filesDeleted
	kept, err := s.setAside()
	if err != nil {
		return err
	}
	if outdated {
		err = os.RemoveAll(kept)
	}
	if !outdated || err != nil {
		s.Log.Warn("this server joins as a new member. Its old files may have data that the cluster lacks; remove them when you no longer need them", "kept", kept)
		return nil
	}
	s.Log.Info("the folder member was removed, and the cluster has replaced this member; its old files are deleted", "old", server.ID(id.Member).String())
	return nil
}

// A fate is what becomes of the files of a server whose folder member was removed.
type fate int

const (
	filesUsed fate = iota
	filesSetAside
	filesDeleted
)

// askFate asks the servers of the list whether they have replaced the member old.
func (s *start) askFate(old raft.NodeID) fate {
	c := *s.cfg // seedFromPeers changes it
	if !c.Mode().Added() || c.seedFromPeers(s.ctx) != nil {
		return filesUsed
	}
	answers := c.askSeeds(s.ctx)
	for k, a := range answers {
		if a.Report == nil && newestReport(answers) != nil { // it had only a moment after the first answer
			answers[k] = view.AskAll(s.ctx, []string{a.Endpoint}, joinAskMax)[0]
		}
	}
	newest := newestReport(answers)
	if newest == nil || view.OneCluster(answers) != nil || !awaitsSuccessor(newest.Members, old, c.isOwn) {
		return filesUsed
	}
	cluster, commit := reachIn(c.DataDir)
	return fateBeside(answers, cluster, commit)
}

// fateBeside returns the fate of a log of a cluster, which is committed up to an index, if the answers await a successor.
func fateBeside(answers []view.Answer, cluster string, commit raft.Index) fate {
	newest := newestReport(answers)
	mayLackValues := func(m server.MemberReport) bool {
		return m.Started && !slices.ContainsFunc(answers, func(a view.Answer) bool { return a.Report != nil && a.Report.ID == m.ID && !a.Report.Values.Lacks() })
	}
	switch {
	case newest.Cluster != cluster:
		return filesSetAside
	case newest.LastIndex < uint64(commit):
		return filesUsed // its list of members may be from before this one was added
	case slices.ContainsFunc(newest.Members, mayLackValues):
		return filesSetAside
	}
	return filesDeleted
}

// awaitsSuccessor reports whether members lack old, and have at this server's address only one that has never started.
func awaitsSuccessor(members []server.MemberReport, old raft.NodeID, isOwn func(address string) bool) bool {
	awaited := false
	for _, m := range members {
		if raft.NodeID(m.ID) == old || isOwn(m.Peer) && m.Started {
			return false
		}
		awaited = awaited || isOwn(m.Peer)
	}
	return awaited
}

// reachIn returns the cluster of the log in dir and its commit index, or "" if that cannot be read.
func reachIn(dir string) (cluster string, commit raft.Index) {
	log, err := wal.Read(wal.OS(), dir)
	if err != nil {
		return "", 0
	}
	defer log.Close()
	disk := log.Restored(datadir.Group)
	return hex.EncodeToString(disk.Hard.Cluster[:]), disk.Commit
}

func (s *start) setAside() (string, error) {
	kept, err := datadir.SetAside(s.cfg.DataDir, os.Rename)
	switch {
	case errors.Is(err, wal.ErrLocked):
		return "", cli.Usagef("the data directory %s is in use by another process", s.cfg.DataDir)
	case err != nil:
		return "", cli.DiskError(err, s.cfg.DataDir, "the old files cannot be set aside, and none was deleted")
	}
	return kept, nil
}

// markDataDir records in a new data directory what its cluster does with history, and makes etcd fail in any.
func (s *start) markDataDir() error {
	dir := s.cfg.DataDir
	if err := datadir.EndTaking(dir); err != nil { // or a wiped server would restore them again
		return cli.DiskError(err, dir, "the end of the restore cannot be recorded")
	}
	if !s.cfg.EtcdDirectory {
		return nil
	}
	if !s.origin.known {
		if err := datadir.Begin(dir, !s.cfg.clusterDiscards); err != nil {
			return cli.DiskError(err, dir, "the data directory cannot be made")
		}
	}
	if err := datadir.Guard(dir); err != nil {
		s.Log.Warn("if etcd is started with this data directory by mistake, it may serve an empty store", "dir", dir, "err", err)
	}
	return nil
}
