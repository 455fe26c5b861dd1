package repair

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"veche/internal/daemon/cli"
	"veche/internal/protocols/zkfile"
	"veche/internal/rules/founding/restored"
)

// A write that ZooKeeper has acknowledged is only sure to be in the newest directory among a majority of its voters.
// Either the import compares so many, or the members of Veche do when they meet.

// A comparison is what the other members of an ensemble have.
type comparison struct {
	members []*zkfile.Member // each once
	newest  string           // the one that has come furthest, as it was given
	at      zkfile.Position  // of newest
}

// compare reads the positions of the members that --zookeeper-other names.
func compare(source *zkfile.Member, others []string, watch zkfile.Watcher) (c comparison, _ error) {
	for _, given := range others {
		dirs := append(filepath.SplitList(given), "")
		if len(dirs) < 2 || len(dirs) > 3 {
			return c, cli.Usagef("--zookeeper-other is %q; it must be DATADIR, or DATADIR%cLOGDIR", given, filepath.ListSeparator)
		}
		m, err := zkfile.Open(dirs[0], dirs[1])
		if errors.Is(err, zkfile.ErrNoLog) {
			return c, cli.Usagef("%v; name that member as --zookeeper-other DATADIR%cLOGDIR", err, filepath.ListSeparator)
		}
		var position zkfile.Position
		if err == nil {
			m.AcceptLoss = source.AcceptLoss
			position, err = m.Position(watch)
		}
		if err != nil {
			return c, unusableMember("--zookeeper-other "+given, err)
		}
		if m.Is(source) {
			return c, cli.Usagef("--zookeeper-other %s is the member that is imported, by its directory or its myid; name only the other members", given)
		}
		if !slices.ContainsFunc(c.members, m.Is) {
			c.members = append(c.members, m)
		}
		if c.at.Before(position) {
			c.newest, c.at = given, position
		}
	}
	return c, nil
}

// assumedVoters is the least number of voters that is assumed of an ensemble whose files do not list them.
const assumedVoters = 3

// coverage returns the MyID for the offer of an import, and a warning if no comparison covers a majority of ZooKeeper's voters.
// voters is the number of those in the new cluster. The list in ZooKeeper's files may be outdated, so nothing is refused.
func coverage(source *zkfile.Member, others []*zkfile.Member, c *zkfile.Contents, voters int) (myID, warning string) {
	had, all := len(c.Voters), append(slices.Clone(others), source)
	if had == 0 && c.Position.Epoch == 0 { // only an ensemble has epochs
		return "", ""
	}
	if had == 0 {
		had = max(voters, len(all), assumedVoters)
		warning = fmt.Sprintf("warning: ZooKeeper's files do not list its voters, so %d are assumed. If it had more, name them all with --zookeeper-other.\n", had)
	}
	observes := func(m *zkfile.Member) bool {
		return m.ID != "" && len(c.Voters) > 0 && !slices.Contains(c.Voters, m.ID)
	}
	nameless := func(m *zkfile.Member) bool { return m.ID == "" } // it may be a copy of any other
	all = slices.DeleteFunc(all, observes)
	named := len(slices.DeleteFunc(slices.Clone(all), nameless))
	compared, majority := max(named, min(len(all), 1)), had/2+1
	var cause string
	switch {
	case compared >= majority:
		return "", warning
	case compared < len(all) && (source.ID == "" || voters != had):
		cause = "a directory has no file myid, so it may be a copy of another one"
	case voters != had && len(c.Voters) == 0:
		cause = fmt.Sprintf("ZooKeeper may have had %d voters, and the new cluster has %d", had, voters)
	case voters != had:
		cause = fmt.Sprintf("ZooKeeper had %d voters, and the new cluster has %d", had, voters)
	case observes(source):
		cause = fmt.Sprintf("the member with the myid %s was no voter of ZooKeeper", source.ID)
	case source.ID == "":
		cause = "the directory has no file myid, so the servers cannot tell whether each has imported another member"
	default:
		return source.ID, warning
	}
	return cmp.Or(source.ID, restored.UnknownID), warning + fmt.Sprintf("warning: writes that ZooKeeper has acknowledged may be LOST: %s.\n"+
		"Unless this is a rehearsal, import again into an empty directory, and name the other voters with --zookeeper-other (at least %d more), each with its myid.\n", cause, majority-named)
}
