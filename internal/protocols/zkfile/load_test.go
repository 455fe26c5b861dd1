package zkfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/adler32"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// The files in testdata are those of real ZooKeepers; TestRecord_Files in test/zookeeper has made them. lagging, snappy and gzip
// are one ensemble. alone has its logs elsewhere, and no digests. test/zookeeper compares their trees with what clients have seen.

func must[T any](v T, err error) T { testenv.Must(err); return v }

// onRead is a Watcher that keeps anything.
type onRead func() error

func (f onRead) Read(string, int64, int64) error { return f() }
func (onRead) Keep(int) error                    { return nil }

var unwatched = onRead(func() error { return nil })

// A copied is a copy of a recorded member that a test may damage.
type copied struct {
	*Member
	t *testing.T
}

func copyOf(t *testing.T, name string) copied {
	dir := t.TempDir()
	for _, from := range must(filepath.Glob(filepath.Join("testdata", name+"*", Folder))) {
		testenv.Check(t, os.CopyFS(dir, os.DirFS(from)))
	}
	return copied{must(Open(dir, "")), t}
}

func (c copied) load() (*Contents, error) {
	m, err := Open(c.dir, c.dir)
	if err != nil {
		return nil, err
	}
	return m.Load(unwatched)
}

func (c copied) edit(f file, change func([]byte) []byte) {
	testenv.Check(c.t, os.WriteFile(f.path, change(must(os.ReadFile(f.path))), 0o600))
}

func (c copied) remove(files ...file) {
	for _, f := range files {
		testenv.Check(c.t, os.Remove(f.path))
	}
}

func lastOf(files []file) file { return files[len(files)-1] }

// recordsOf returns where the records of a log begin, and where the last one ends.
func recordsOf(log []byte) (at []int) {
	for next := 16; ; {
		at = append(at, next)
		size := (&zkwire.Reader{Rest: log[next+8:]}).Int()
		if size == 0 {
			return at
		}
		next += 12 + int(size) + 1
	}
}

// Goal: every snapshot of a member, with the logs after it, gives the same tree, and that has ZooKeeper's digest.
// So do the logs alone, and so do two members at one position.
func TestLoad_FromEverySnapshot(t *testing.T) {
	trees := map[string]*Contents{}
	for name, verdict := range map[string]Verdict{"alone": NoDigest, "lagging": SameDigest, "snappy": SameDigest, "gzip": SameDigest} {
		c := copyOf(t, name)
		want := must(c.load())
		if trees[name] = want; len(c.snapshots) < 2 || want.Digest != verdict || want.Position != must(c.Position(unwatched)) {
			t.Errorf("%s has %d snapshots, and gives %+v", name, len(c.snapshots), want)
		}
		for _, f := range slices.Backward(c.snapshots) {
			c.remove(f)
			if got := must(c.load()); got.Tree.Digest() != want.Tree.Digest() || got.Digest != verdict || got.Snapshot == want.Snapshot {
				t.Errorf("%s without %s gives %+v", name, f.path, got)
			}
		}
	}
	alone, lagging, snappy, gzip := trees["alone"], trees["lagging"], trees["snappy"], trees["gzip"]
	if snappy.Tree.Digest() != gzip.Tree.Digest() || snappy.Position != gzip.Position || !lagging.Position.Before(gzip.Position) || gzip.Position.Before(lagging.Position) {
		t.Errorf("the members are at %v, %v and %v, or differ", lagging.Position, snappy.Position, gzip.Position)
	}
	if lagging.Origin != gzip.Origin || alone.Origin == gzip.Origin {
		t.Errorf("the origins are %x, %x and %x", lagging.Origin, gzip.Origin, alone.Origin)
	}
	if notes := strings.Join(gzip.Notes, "\n"); !strings.Contains(notes, "config is emptied") {
		t.Errorf("the notes are\n%s", notes)
	}
}

// Goal: a deposed leader is behind those that have followed a later one, although it has logged more than they have.
func TestPosition_EpochComesFirst(t *testing.T) {
	deposed, follower := Position{1, 1<<32 | 9}, Position{2, 1<<32 | 8}
	if !deposed.Before(follower) || follower.Before(deposed) || deposed.Zxid() >= follower.Zxid() || !follower.Before(Position{2, 2<<32 | 1}) {
		t.Errorf("%v is not behind %v", deposed, follower)
	}
}

// Goal: a member is known by its myid, however its directory is named, and observers are no voters.
func TestOpen_KnowsTheMember(t *testing.T) {
	dir := t.TempDir()
	testenv.Check(t, os.CopyFS(dir, os.DirFS("testdata/gzip")))
	testenv.Check(t, os.WriteFile(filepath.Join(dir, "myid"), []byte("007\r\n"), 0o600))
	whole, folder, other := must(Open(dir, "")), must(Open(filepath.Join(dir, Folder), "")), copyOf(t, "gzip")
	if whole.ID != "7" || folder.ID != "7" || !whole.Is(folder) || whole.Is(other.Member) || !other.Is(other.Member) || other.Is(copyOf(t, "gzip").Member) {
		t.Errorf("the ids are %q, %q and %q, or the members are confused", whole.ID, folder.ID, other.ID)
	}
	testenv.Check(t, os.WriteFile(filepath.Join(dir, "myid"), []byte("x"), 0o600))
	if _, err := must(Open(dir, "")).Load(unwatched); err == nil || !strings.Contains(err.Error(), "myid is damaged") {
		t.Errorf("got %v", err)
	}
	c, d := new(Contents), znode.NewDraft()
	d.Put(&znode.Record{Path: configPath, Data: "server.1=a:1:2:participant;0.0.0.0:3\nserver.2=b:1:2:observer\nserver.0=c:1:2:participant\nversion=0"})
	if c.clearConfig(d); !slices.Equal(c.Voters, []string{"1", "0"}) {
		t.Errorf("the voters are %q", c.Voters)
	}
}

// Goal: a directory of any name is known by its contents, so that etcd's snapshot.db does not make it one of ZooKeeper.
func TestHolds_LooksAtTheContents(t *testing.T) {
	c := copyOf(t, "gzip")
	testenv.Check(t, os.WriteFile(filepath.Join(c.dir, "snapshot.db"), []byte("of etcd"), 0o600))
	if c.remove(c.logs...); !Holds(c.dir) {
		t.Error("compressed snapshots are not recognized")
	}
	if c.remove(c.snapshots...); Holds(c.dir) {
		t.Error("snapshot.db is taken for a file of ZooKeeper")
	}
}

// Goal: a session has the password that ZooKeeper has given to its client, whatever the sign of its id.
func TestPassword_IsZooKeepers(t *testing.T) {
	for _, name := range []string{"alone", "ensemble"} {
		var seen struct{ Owner zkwire.Hello }
		testenv.Check(t, json.Unmarshal(must(os.ReadFile(filepath.Join("testdata", name+".json"))), &seen))
		if got := Password(seen.Owner.Session); !bytes.Equal(got, seen.Owner.Password) {
			t.Errorf("the session %#x has %x, and got %x", seen.Owner.Session, got, seen.Owner.Password)
		}
	}
}

// Goal: a last record that is cut at any byte is left out, with zeroes after it or without. Without, the file counts as cut short.
func TestLoad_ToleratesATornRecord(t *testing.T) {
	c := copyOf(t, "gzip")
	want, log := must(c.load()).Position.Last-1, must(os.ReadFile(lastOf(c.logs).path))
	at := recordsOf(log)
	for cut := at[len(at)-2]; cut < at[len(at)-1]; cut++ {
		for _, zeroes := range []int{0, 1000} {
			c.edit(lastOf(c.logs), func([]byte) []byte { return append(log[:cut:cut], make([]byte, zeroes)...) })
			m := must(Open(c.dir, ""))
			got, err := m.Load(unwatched)
			if err != nil || got.Position.Last != want || got.Digest != SameDigest {
				t.Fatalf("cut at %d, with %d zeroes: %+v, %v", cut, zeroes, got, err)
			}
			short := zeroes == 0 && cut > at[len(at)-2]
			if (len(m.Cut) > 0) != short || cut > at[len(at)-2]+12 && strings.Contains(got.Notes[0], "is torn") == short {
				t.Fatalf("cut at %d, with %d zeroes, the notes are %q, and %q are cut short", cut, zeroes, got.Notes, m.Cut)
			}
		}
	}
}

// Goal: no damaged byte in a log or a snapshot costs a write silently.
func TestLoad_NoticesEveryDamagedByte(t *testing.T) {
	testenv.Long(t)
	for _, name := range []string{"lagging", "snappy", "gzip"} {
		c := copyOf(t, name)
		want := must(c.load())
		for _, f := range []file{lastOf(c.logs), lastOf(c.snapshots)} {
			whole := must(os.ReadFile(f.path))
			end, step := len(whole), 97
			if f == lastOf(c.logs) {
				at := recordsOf(whole)
				end, step = at[len(at)-1]-1, 7 // without its last byte, the last record is torn
			}
			for i := 0; i < end; i += step {
				c.edit(f, func([]byte) []byte { return slices.Concat(whole[:i], []byte{whole[i] ^ 4}, whole[i+1:]) })
				if got, err := c.load(); err == nil && got.Tree.Digest() != want.Tree.Digest() {
					t.Fatalf("with the byte %d of %s changed, the tree is another one: %+v", i, f.path, got)
				}
			}
			c.edit(f, func([]byte) []byte { return whole })
		}
	}
}

// logOf returns a log with some transactions.
func logOf(txns ...[]byte) []byte {
	w := zkwire.Writer{Bytes: []byte(logMagic)}
	w.Int(fileVersion)
	w.Long(0)
	for _, b := range txns {
		w.Long(int64(adler32.Checksum(b)))
		w.Buffer(b)
		w.Raw(string(recordEnd))
	}
	return w.Bytes
}

// txnOf returns a transaction of the session 7.
func txnOf(zxid int64, kind zkwire.Op, body func(*zkwire.Writer)) []byte {
	var w zkwire.Writer
	w.Long(7)
	w.Int(1)
	w.Long(zxid)
	w.Long(1000)
	w.Int(int32(kind))
	body(&w)
	return w.Bytes
}

func createOf(zxid int64, path string, data []byte, ephemeral bool, acl ...zkwire.ACL) []byte {
	return txnOf(zxid, zkwire.OpCreate, func(w *zkwire.Writer) {
		w.Text(path)
		w.Buffer(data)
		w.ACLs(acl)
		w.Bool(ephemeral)
		w.Int(-1)
	})
}

// snapshotOf returns a snapshot whose node /a has the ACL with a number. Its table has only 1, an empty list.
func snapshotOf(acl int64) []byte {
	w := zkwire.Writer{Bytes: []byte(snapshotMagic)}
	w.Int(fileVersion)
	w.Long(-1)
	w.Int(0) // sessions
	w.Int(1)
	w.Long(1)
	w.ACLs(nil)
	for r := range znode.New(0).Records {
		writeNode(&w, &r, openACL)
	}
	writeNode(&w, &znode.Record{Path: "/a"}, acl)
	w.Text("/")
	w.Long(int64(adler32.Checksum(w.Bytes)))
	w.Raw(sealEnd)
	return w.Bytes
}

// replaceWith leaves only a first snapshot and a first log.
func (c copied) replaceWith(snapshot, log []byte) {
	c.remove(slices.Concat(c.snapshots, c.logs)...)
	for name, b := range map[string][]byte{"snapshot.0": snapshot, "log.1": log} {
		testenv.Check(c.t, os.WriteFile(filepath.Join(c.dir, name), b, 0o600))
	}
}

// Goal: an empty or null ACL, which ZooKeeper 3.4 stores with skipACL, is open, whichever file has it.
func TestLoad_EmptyACLIsOpen(t *testing.T) {
	setACL := func(zxid int64, path string, count int32) []byte {
		return txnOf(zxid, zkwire.OpSetACL, func(w *zkwire.Writer) {
			w.Text(path)
			w.Int(count)
			w.Int(1) // the version
		})
	}
	closed := closedACL.List()
	c := copyOf(t, "gzip")
	c.replaceWith(snapshotOf(1), logOf(createOf(1, "/created", nil, false),
		createOf(2, "/set", nil, false, closed...), setACL(3, "/set", 0),
		createOf(4, "/null", nil, false, closed...), setACL(5, "/null", -1)))
	got, err := c.load()
	testenv.Check(t, err)
	for _, path := range []string{"/a", "/created", "/set", "/null"} {
		if n := got.Tree.Get(path); n == nil || n.ACL != "" {
			t.Errorf("%s is %+v", path, n)
		}
	}
}

// Goal: what ZooKeeper tolerates is tolerated and noted, and what would lose a write is refused with its cause.
func TestLoad_ToleratesOrRefuses(t *testing.T) {
	flip := func(at int) func([]byte) []byte { return func(b []byte) []byte { b[at] ^= 1; return b } }
	half := func(b []byte) []byte { return b[:len(b)/2] }
	unfinished := func(c copied) { c.edit(lastOf(c.snapshots), half) }
	write := func(c copied, name string, b []byte) {
		testenv.Check(t, os.WriteFile(filepath.Join(c.dir, name), b, 0o600))
	}
	const next = 3<<32 | 1
	later := func(txns ...[]byte) func(copied) {
		return func(c copied) { write(c, "log.300000001", logOf(txns...)) }
	}
	open := znode.ACL("").List()[0]
	wrong := func(zxid int64) []byte { // its digest is 1
		return append(createOf(zxid, "/a", nil, false, open), 0, 0, 0, digestVersion, 0, 0, 0, 0, 0, 0, 0, 1)
	}
	begin := txnOf(next, opCreateSession, func(w *zkwire.Writer) { w.Int(4000) })
	only := func(txns ...[]byte) func(copied) {
		return func(c copied) {
			c.remove(slices.Concat(c.snapshots, c.logs)...)
			write(c, currentEpochName, []byte("3"))
			later(txns...)(c)
		}
	}
	withACL := func(number int64) func(copied) {
		return func(c copied) { c.replaceWith(snapshotOf(number), logOf()) }
	}
	appendTo := func(c copied, txn []byte) {
		c.edit(lastOf(c.logs), func(b []byte) []byte { return append(bytes.TrimRight(b, "\x00"), logOf(txn)[16:]...) })
	}
	for name, test := range map[string]struct {
		member string
		damage func(copied)
		says   string // "note: " or "error: " precedes it
	}{
		"half a snapshot":          {"lagging", unfinished, `note: snapshot.\w+ was not finished`},
		"half of gzip's":           {"gzip", unfinished, `note: .*gz was not finished`},
		"half of Snappy's":         {"snappy", unfinished, `note: .*snappy was not finished`},
		"an empty snapshot":        {"gzip", func(c copied) { c.edit(lastOf(c.snapshots), func([]byte) []byte { return nil }) }, `note: .* was not finished`},
		"a snapshot of zeroes":     {"lagging", func(c copied) { c.edit(lastOf(c.snapshots), func(b []byte) []byte { return make([]byte, len(b)) }) }, `note: .* was not finished`},
		"no finished snapshot":     {"lagging", func(c copied) { c.remove(c.snapshots[:len(c.snapshots)-1]...); unfinished(c); c.remove(c.logs[0]) }, `error: no snapshot .* was finished`},
		"half a first snapshot":    {"lagging", func(c copied) { c.remove(c.snapshots[:len(c.snapshots)-1]...); unfinished(c) }, `digest: same`},
		"idle epochs of 3.4":       {"gzip", only(begin, createOf(next+1, "/a", nil, false, open)), `note: there is no snapshot, and the logs begin in the epoch 3`},
		"half an older snapshot":   {"gzip", func(c copied) { only(begin)(c); write(c, "snapshot.200000005", nil) }, `error: no snapshot .* was finished`},
		"half an idle snapshot":    {"gzip", func(c copied) { only(begin)(c); write(c, "snapshot.200000000", nil) }, `zxid: 0x300000001`},
		"a create of 3.3":          {"gzip", only(begin, bytes.TrimSuffix(createOf(next+1, "/a", nil, false, open), []byte{255, 255, 255, 255})), `zxid: 0x300000002`},
		"a lost parent":            {"gzip", only(begin, createOf(next+1, "/a/b", nil, false, open)), `error: .*0x300000002 builds on writes`},
		"a lost sibling":           {"gzip", only(begin, bytes.Replace(createOf(next+1, "/a", []byte{}, false, open), []byte{255, 255, 255, 255}, []byte{0, 0, 0, 2}, 1)), `error: .*builds on writes`},
		"a lost session":           {"gzip", only(createOf(next, "/a", nil, false, open)), `error: .*builds on writes`},
		"a purged dataLogDir":      {"gzip", func(c copied) { only(begin)(c); c.remove(file{path: filepath.Join(c.dir, currentEpochName)}) }, `error: .*is a dataLogDir`},
		"a damaged snapshot":       {"lagging", func(c copied) { c.edit(lastOf(c.snapshots), flip(20)) }, `error: .*snapshot.*checksum is wrong`},
		"a damaged record":         {"gzip", func(c copied) { c.edit(lastOf(c.logs), flip(30)) }, `error: .*log.*checksum of the record at byte 16 is wrong`},
		"a longer record":          {"gzip", func(c copied) { c.edit(lastOf(c.logs), flip(25)) }, `error: .*byte 16 is not whole, and more follows`},
		"a hole":                   {"gzip", func(c copied) { c.edit(lastOf(c.logs), func(b []byte) []byte { clear(b[16:100]); return b }) }, `error: .*more follows`},
		"junk in an older log":     {"gzip", func(c copied) { c.edit(lastOf(c.logs), flip(5000)); later(createOf(next, "/a", nil, false, open))(c) }, `note: log.\w+ cannot be read from byte`},
		"junk before an empty log": {"gzip", func(c copied) { c.edit(lastOf(c.logs), flip(5000)); later()(c) }, `error: .*more follows`},
		"an empty last log":        {"gzip", func(c copied) { write(c, "log.300000001", nil) }, `digest: same`},
		"a missing log":            {"alone", func(c copied) { c.remove(c.snapshots[1:]...); c.remove(c.logs[1]) }, `error: .*there is a gap`},
		"a missing first record":   {"gzip", later(createOf(next+1, "/a", nil, false, open)), `error: .*gap: the transaction 0x300000002 follows 0x2`},
		"a lost end of an epoch":   {"gzip", func(c copied) { c.remove(c.snapshots[1:]...); c.remove(c.logs[1 : len(c.logs)-1]...) }, `digest: other`},
		"a wrong prediction":       {"gzip", func(c copied) { appendTo(c, wrong(must(c.Position(unwatched)).Last+1)) }, `digest: earlier`},
		"a wrong epoch":            {"gzip", later(wrong(next)), `digest: other`},
		"another ensemble's log": {"gzip", func(c copied) {
			c.remove(c.logs...)
			var txns [][]byte
			for i := range int64(20) {
				txns = append(txns, wrong(lastOf(c.snapshots).zxid+1+i))
			}
			write(c, "log.100000001", logOf(txns...))
		}, `digest: other`},
		"a snapshot beyond": {"gzip", func(c copied) { write(c, "snapshot.300000005", nil) }, `error: the logs end at .* went on to 0x300000005`},
		"a fuzzy snapshot alone": {"alone", func(c copied) {
			write(c, "snapshot.1", must(os.ReadFile(lastOf(c.snapshots).path)))
			c.remove(c.logs...)
			c.remove(c.snapshots...)
		}, `error: the logs end at the zxid 0x1,`},
		"only late logs":          {"gzip", func(c copied) { c.remove(c.snapshots...); c.remove(c.logs[0]) }, `error: .*has no snapshot`},
		"a new epoch":             {"gzip", func(c copied) { write(c, currentEpochName, []byte("9\n")) }, `zxid: 0x900000000`},
		"a damaged epoch":         {"gzip", func(c copied) { write(c, currentEpochName, []byte("x")) }, `error: .*has no epoch`},
		"a repeated transaction":  {"gzip", later(createOf(next, "/a", nil, false, open), createOf(next, "/a", nil, false, open)), `note: .*applied once \(1\)`},
		"an unknown transaction":  {"gzip", later(txnOf(next, 77, func(w *zkwire.Writer) { w.Text("/a") })), `error: .*of the type 77`},
		"a node without an ACL":   {"gzip", withACL(2), `error: the ACL of the node "/a" is in no file`},
		"an invalid path":         {"gzip", later(createOf(next, "/\x1b", nil, false, open)), `error: the node "/\\x1b" has an invalid path`},
		"a node without session":  {"gzip", later(createOf(next, "/a", nil, true, open)), `note: ephemeral nodes whose session has ended`},
		"a child of an ephemeral": {"gzip", later(createOf(next, "/master/a", nil, false, open)), `error: .*has an ephemeral parent`},
	} {
		c := copyOf(t, test.member)
		test.damage(c)
		if got := describe(c.load()); !regexp.MustCompile(test.says).MatchString(got) {
			t.Errorf("%s gives\n%s", name, got)
		}
		if strings.HasPrefix(test.says, "error: ") && name != "a damaged record" && name != "an unknown transaction" { // those stop ZooKeeper too
			c.mustAccept(name, test.says)
		}
	}
}

func TestLosses_RefusalStaysShort(t *testing.T) {
	if text := slices.Repeat(Losses{"a fault"}, 1000).Error(); len(text) > 300 || !strings.HasSuffix(text, "and 980 more faults") {
		t.Errorf("the refusal is %.400q", text)
	}
}

// mustAccept checks that AcceptLoss gives a tree, and reports the same fault.
func (c copied) mustAccept(name, says string) {
	m := must(Open(c.dir, c.dir))
	m.AcceptLoss = true
	got, err := m.Load(unwatched)
	if err != nil || !regexp.MustCompile(says).MatchString("error: "+got.Losses.Error()) {
		c.t.Fatalf("%s, once accepted, gives %+v, %v", name, got, err)
	}
	for r := range got.Tree.Records {
		opened := name == "a node without an ACL" && r.Path == "/a" && r.ACL.Allows(nil, zkwire.PermAll)
		if opened || len(r.ACL.List()) == 0 || r.Mzxid > got.Tree.Zxid() {
			c.t.Errorf("%s, once accepted, has %+v at the zxid %#x", name, r, got.Tree.Zxid())
		}
	}
}

func describe(c *Contents, err error) string {
	if err != nil {
		return "error: " + err.Error()
	}
	return fmt.Sprintf("digest: %s\nzxid: %#x\nnote: %s", []string{"none", "same", "earlier", "other"}[c.Digest], c.Tree.Zxid(), strings.Join(c.Notes, "\nnote: "))
}

// Goal: the files of a ZooKeeper that still writes are refused, and the error of a Watcher ends the work.
func TestLoad_Stops(t *testing.T) {
	c := copyOf(t, "gzip")
	if _, err := c.Load(onRead(func() error { return io.ErrClosedPipe })); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v", err)
	}
	_, err := c.Load(onRead(func() error { return os.WriteFile(filepath.Join(c.dir, "log.300000001"), nil, 0o600) }))
	if err == nil || !strings.Contains(err.Error(), "stop ZooKeeper first") {
		t.Errorf("got %v", err)
	}
	logs := t.TempDir()
	testenv.Check(t, os.CopyFS(logs, os.DirFS(filepath.Join("testdata", "alone-logs", Folder))))
	_, err = must(Open("testdata/alone", logs)).Load(onRead(func() error { return os.WriteFile(filepath.Join(logs, "log.99"), nil, 0o600) }))
	if err == nil || !strings.Contains(err.Error(), logs+" have changed") {
		t.Errorf("with a dataLogDir, got %v", err)
	}
}

// Goal: the end of a session is understood with and without its list and its digest, also where both have the same length.
func TestParseTxn_Close(t *testing.T) {
	for _, paths := range [][]string{nil, {}, {"/abc"}, {"/a", "/b"}} {
		for _, sum := range []int64{0, 1, 5 << 32} {
			got, ok := parseTxn(txnOf(1, zkwire.OpClose, func(w *zkwire.Writer) {
				if paths != nil {
					w.Texts(slices.Values(paths))
				}
				if sum != 0 {
					w.Int(digestVersion)
					w.Long(sum)
				}
			}))
			if !ok || len(got.changes) != len(paths) || got.digest.sum != sum {
				t.Errorf("%q and %d give %+v, %v", paths, sum, got, ok)
			}
		}
	}
}

// Goal: a snapshot may end with the zxid that ZooKeeper 3.9 adds, with or without a digest before it.
func TestReadSnapshot_LastZxid(t *testing.T) {
	for _, name := range []string{"alone", "lagging"} {
		w := zkwire.Writer{Bytes: must(os.ReadFile(lastOf(copyOf(t, name).snapshots).path))}
		w.Long(5)
		w.Long(int64(adler32.Checksum(w.Bytes)))
		w.Raw(sealEnd)
		if _, d, err := readSnapshot(bytes.NewReader(w.Bytes), func(*znode.Record) error { return nil }); err != nil || (d.zxid == 0) != (name == "alone") {
			t.Errorf("%s gives %+v, %v", name, d, err)
		}
	}
}
