package trust

import (
	"slices"
	"testing"

	"veche/internal/state/store"
	"veche/raft"
)

// users returns an Auth with the user root and the limited user app, after further changes.
func users(t *testing.T, more ...store.AuthVerb) *store.Auth {
	t.Helper()
	changes := []store.AuthChange{
		{Verb: store.AuthAddUser, User: "root"}, {Verb: store.AuthGrantRole, User: "root", Role: store.Root}, {Verb: store.AuthAddUser, User: "app"},
	}
	for _, verb := range more {
		changes = append(changes, store.AuthChange{Verb: verb})
	}
	st := store.New()
	for _, c := range changes {
		if err := st.Execute(&store.Command{AuthChange: &c, Actor: store.Actor{Trusted: true}}).Err; err != nil {
			t.Fatal(err)
		}
	}
	return st.Auth()
}

// cluster has users, and members that are known by their name, by their address, and not yet.
func cluster(t *testing.T) *Cluster {
	return &Cluster{Own: "CN=own", Auth: users(t, store.AuthEnable), Members: []Member{
		{ID: 2, Name: "n2", Addr: "two", Started: true, Subject: "CN=n2"},
		{ID: 3, Name: "n3", Addr: "three", Started: true, Subject: "SAN=a,three"},
		{ID: 4, Name: "n4", Addr: "four", Started: true},
		{ID: 5, Name: "n5", Addr: "five"},
		{ID: 6, Addr: "six"},
		{ID: 7, Name: "n2", Addr: "two"},
	}}
}

// of returns a certificate from the authority of the clients.
func of(name string, hosts ...string) *Certificate {
	return &Certificate{CommonName: name, Hosts: hosts, NamesUser: true, Covers: func(address string) bool { return slices.Contains(hosts, address) }}
}

func (c *Certificate) with(change func(*Certificate)) *Certificate {
	change(c)
	return c
}

func barred(c *Certificate) { c.Barred = true }

// Goal: only members and root have a member's rights. Method: a certificate of each kind.
func TestJudge_TellsMembersFromClients(t *testing.T) {
	for name, x := range map[string]struct {
		cert *Certificate
		want Verdict
	}{
		"a user":                                {of("app"), Stranger},
		"a user on the machine of a member":     {of("app", "three"), Stranger},
		"a name that is no user's":              {of("deleted", "four"), Stranger},
		"no name and no host":                   {of(""), Stranger},
		"the name of one that has not started":  {of("n5"), Stranger},
		"the name of one with another subject":  {of("n3"), Stranger},
		"root":                                  {of("root"), Peer},
		"root, revoked for clients":             {of("root").with(barred), Stranger},
		"root, where certificates name no user": {of("root").with(func(c *Certificate) { c.NamesUser = false }), Stranger},
		"another authority":                     {of("app").with(func(c *Certificate) { c.PeersOnly = true }), Peer},
		"this server's own name":                {of("own"), Peer},
		"the name of a member":                  {of("n4"), Peer},
		"a member that the client port bars":    {of("n4").with(barred), Peer},
		"what has answered at an address":       {of("", "three", "a"), Peer},
		"on the machine of one that was added":  {of("app", "five"), Newcomer},
	} {
		if got := cluster(t).Judge(x.cert); got != x.want {
			t.Errorf("%s: the verdict is %d, want %d", name, got, x.want)
		}
	}
}

// Goal: clients are kept out exactly while users are enabled, also if the store is behind. Method:
// stores from before and after that time, with and without the knowledge of it.
func TestJudge_WhileUsersAreEnabled(t *testing.T) {
	seen := users(t, store.AuthEnable).Revision
	for name, x := range map[string]struct {
		Cluster
		cert *Certificate
		want Verdict
	}{
		"never enabled":           {Cluster{Auth: users(t)}, of("app"), Peer},
		"never, but barred":       {Cluster{Auth: users(t)}, of("app").with(barred), Stranger},
		"an empty store":          {Cluster{Auth: store.New().Auth(), AuthSeen: seen}, of("app"), Stranger},
		"one entry behind":        {Cluster{Auth: users(t), AuthSeen: seen}, of("app"), Stranger},
		"root of an older store":  {Cluster{Auth: users(t), AuthSeen: seen}, of("root"), Stranger},
		"disabled again":          {Cluster{Auth: users(t, store.AuthEnable, store.AuthDisable), AuthSeen: seen}, of("app"), Peer},
		"without an own identity": {Cluster{Auth: users(t, store.AuthEnable)}, of(""), Stranger},
	} {
		if got := x.Judge(x.cert); got != x.want {
			t.Errorf("%s: the verdict is %d, want %d", name, got, x.want)
		}
	}
}

// Goal: a newcomer changes only the member that was added at its host. Method: it tries others.
func TestMayIntroduce_OnlyTheAddedMember(t *testing.T) {
	for _, x := range []struct {
		host, name   string
		id, replaces raft.NodeID
		want         bool
	}{
		{"five", "n5", 5, 0, true}, {"six", "any", 6, 0, true}, {"two", "n2", 7, 2, true},
		{"five", "app", 5, 0, false}, {"five", "any", 6, 0, false}, {"two", "n2", 2, 0, false}, {"six", "n3", 6, 3, false},
	} {
		if got := cluster(t).MayIntroduce(of("app", x.host), x.id, x.name, x.replaces); got != x.want {
			t.Errorf("%+v: it is allowed: %v", x, got)
		}
	}
}

// Goal: a member may get a new certificate, and a client cannot take its place. Method: show each
// kind of certificate at the address of each kind of member.
func TestAdopts_NoClientInAMembersPlace(t *testing.T) {
	c := cluster(t)
	named, addressed, unseen, added := &c.Members[0], &c.Members[1], &c.Members[2], &c.Members[3]
	for name, x := range map[string]struct {
		member *Member
		cert   *Certificate
		want   bool
	}{
		"the first one":             {unseen, of("host"), true},
		"a user after an upgrade":   {unseen, of("app"), true},
		"a user after a restore":    {&Member{Name: "n5", Restored: true}, of("app"), false},
		"a user of the same name":   {&Member{Name: "app", Restored: true}, of("app"), true},
		"a user that was added":     {added, of("app"), true},
		"renewed with other hosts":  {addressed, of("", "three", "b"), true},
		"a user":                    {addressed, of("app"), false},
		"a barred client":           {addressed, of("other").with(barred), false},
		"away from the own name":    {named, of("deleted"), false},
		"to the name that all have": {named, of("own"), true},
	} {
		if got := c.Adopts(x.member, x.cert); got != x.want {
			t.Errorf("%s: it is adopted: %v", name, got)
		}
	}
	if c.Own = "CN=app"; !c.Adopts(&Member{Name: "n5", Restored: true}, of("app")) {
		t.Error("it is not adopted where the certificates of hosts name users")
	}
}

// Goal: a limited user whose certificate passes for a member's is named. Method: each way to pass.
func TestSharedNames_AreThoseOfLimitedUsers(t *testing.T) {
	for name, change := range map[string]func(*Cluster) []string{
		"own":     func(c *Cluster) []string { c.Own = "CN=app"; return nil },
		"name":    func(c *Cluster) []string { c.Members[2].Name = "app"; return nil },
		"subject": func(c *Cluster) []string { c.Members[0].Subject = "CN=app"; return nil },
		"allowed": func(*Cluster) []string { return []string{"n2", "root", "app"} },
	} {
		c := cluster(t)
		if before := c.SharedNames(nil); len(before) > 0 {
			t.Fatalf("without a cause it names %v", before)
		}
		if got := c.SharedNames(change(c)); !slices.Equal(got, []string{"app"}) {
			t.Errorf("%s: it names %v", name, got)
		}
	}
}
