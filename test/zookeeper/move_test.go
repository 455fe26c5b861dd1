//go:build zookeeper && linux

package zookeeper

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
)

// longSessions lets a session outlast any test.
const longSessions, longSession = "maxSessionTimeout=600000", 10 * time.Minute

// churn sends random writes to a few nodes, in batches, until its connection breaks. Each batch ends by setting a node
// to its number, and acknowledged is the last number that was answered.
func (c client) churn(random *rand.Rand, counter string, acknowledged *atomic.Int64) {
	path := func() string {
		return fmt.Sprintf("/churn/%d/%d/%d", random.IntN(4), random.IntN(3), random.IntN(3))[:len("/churn")+2*(1+random.IntN(3))]
	}
	write := func() zkwire.Request {
		switch random.IntN(6) {
		case 0, 1:
			return remove(path())
		case 2:
			return set(path(), fmt.Sprint(random.Int()))
		case 3: // a new ACL is in no snapshot's table
			acl := append([]zkwire.ACL{{Perms: zkwire.PermRead, Identity: zkwire.Identity{Scheme: "digest", ID: fmt.Sprint(random.Int(), ":x")}}}, zktest.Open...)
			return zkwire.Request{Op: zkwire.OpCreate, Path: path(), ACL: acl}
		}
		return create(path(), "", 0)
	}
	for n := int64(1); ; n++ {
		batch := numbered(30, func(string) zkwire.Request { return write() })
		batch = append(batch, zkwire.Request{Op: zkwire.OpMulti, Parts: []zkwire.Request{write(), write()}}, create(counter+"/", "", zkwire.Sequential), set(counter, fmt.Sprint(n)))
		if _, err := c.codesOf(batch...); err != nil {
			c.t.Logf("the writer of %s ends in its batch %d: %v", counter, n, err)
			return
		}
		acknowledged.Store(n)
	}
}

// Goal: an ensemble that is killed under writes is imported with all that it has acknowledged, every Stat is ZooKeeper's, and
// a master keeps its session. Method: Veche takes over the ports. A ZooKeeper that starts from the same logs tells the truth.
func TestMove_InUnderWrites(t *testing.T) {
	t.Parallel()
	bed, java, e := successors(t, 3), compileJava(t, "testdata/Steadfast.java"), originals(t, 3, 1)
	for i, method := range []string{"", "snappy", "gz"} {
		e[i].configure(longSessions, "snapCount=300", "preAllocSize=64", "initLimit=60", "syncLimit=60", "snapshot.compression.method="+method)
	}
	ports := serve(e...)
	master := bed.Spawn(command(append(java, fmt.Sprint(longSession.Milliseconds()), strings.Join(ports, ","))))
	before := ask(master, "")
	var writing sync.WaitGroup
	t.Cleanup(writing.Wait) // after their connections are closed
	acknowledged, seed := make([]atomic.Int64, len(ports)), testenv.Seed(t)
	superAt(t, e[0].port).expectAll(create("/churn", "", 0), create("/0", "0", 0), create("/1", "0", 0), create("/2", "0", 0))
	for i, port := range ports {
		c := superAt(t, port)
		writing.Go(func() { c.churn(rand.New(rand.NewPCG(seed, uint64(i))), fmt.Sprint("/", i), &acknowledged[i]) })
	}
	bed.Until("each member has writes", func() bool { return min(acknowledged[0].Load(), acknowledged[1].Load(), acknowledged[2].Load()) >= 15 })
	for _, z := range e {
		z.Process().Signal(os.Kill)
	}
	for _, z := range e {
		z.Process().Kill()
	}
	writing.Wait()

	newest, said := importNewest(bed, e)
	if t.Log(said); !regexp.MustCompile(`(?s)read +snapshot\.1\w{8}.*the tree ha[sd] ZooKeeper's digest`).MatchString(said) {
		t.Fatal("the import has not begun with a snapshot that was taken under writes, or has not checked the digest")
	}
	for i, m := range bed.Members {
		if m.Flags = []string{"--listen-zookeeper", ports[i]}; i > 0 {
			importAt(bed, m, e[newest].Dir(), othersThan(e, newest)...)
		}
	}
	bed.Found(bed.Members...)
	bed.Until("the master is back: "+before, func() bool { return ask(master, "") == strings.Replace(before, "returned=false", "returned=true", 1) })
	if !strings.HasSuffix(before, "master=true returned=false") {
		t.Errorf("before the move the master was %s", before)
	}

	truth := originals(t, 1, 1)[0]
	truth.configure(longSessions)
	adopt(e[newest].Dir(), truth)
	truth.keepWhatItCanRead()
	want := treeText(t, serve(truth)[0])
	for i, port := range ports {
		mustHaveTree(t, port, want)
		if version := int64(statOf(superAt(t, port), fmt.Sprint("/", i)).Version); version < acknowledged[i].Load() {
			t.Errorf("the writer %d had %d batches acknowledged, and %d are there", i, acknowledged[i].Load(), version)
		}
	}
}

func statOf(c client, path string) zkwire.Stat {
	return c.expect(zkwire.OK, zkwire.Request{Op: zkwire.OpExists, Path: path}).Stat()
}

// importNewest imports for the first member the first ZooKeeper that is not refused as behind, and returns what that says.
func importNewest(bed *testbed.Cluster, e []*original) (member int, said string) {
	flags := []string{"--name=n1", "--data-dir", filepath.Join(bed.TempDir(), "trial")}
	for i := range e {
		if said = vecheSays(bed, "lags behind|died before it had logged|cluster of one", slices.Concat([]string{"restore", e[i].Dir()}, flags, othersThan(e, i))...); strings.Contains(said, "cluster of one") {
			return i, importAt(bed, bed.Members[0], e[i].Dir(), othersThan(e, i)...)
		}
	}
	bed.Fatalf("all members are refused: %s", said)
	return 0, ""
}

// othersThan returns the flags that compare the import of a member with all others.
func othersThan(e []*original, member int) (flags []string) {
	for i := range e {
		if i != member {
			flags = append(flags, "--zookeeper-other", e[i].Dir())
		}
	}
	return flags
}

// adopt gives each ZooKeeper a copy of the files in a dataDir.
func adopt(dataDir string, all ...*original) {
	for _, z := range all {
		testenv.Check(z.t, os.CopyFS(filepath.Join(z.Dir(), "version-2"), os.DirFS(filepath.Join(dataDir, "version-2"))))
	}
}

// keepWhatItCanRead removes the files of a killed member at which ZooKeeper's own start may fail. Those are a log that
// has no record yet, and the snapshots that were taken under writes, since their tables can lack an ACL.
func (z *original) keepWhatItCanRead() {
	const logHeaderBytes = 16
	for _, file := range must(filepath.Glob(filepath.Join(z.Dir(), "version-2", "*.*"))) {
		parts := strings.Split(filepath.Base(file), ".")
		if parts[0] == "snapshot" && parts[1] != "0" || parts[0] == "log" && must(os.Stat(file)).Size() <= logHeaderBytes {
			testenv.Check(z.t, os.Remove(file))
		}
	}
}

// Goal: a single ZooKeeper starts from an export with the same tree.
func TestMove_Out(t *testing.T) { moveOut(t, 1) }

// Goal: so does an ensemble.
func TestMoveLong_OutToAnEnsemble(t *testing.T) {
	testenv.Long(t)
	moveOut(t, 3)
}

// moveOut also checks that ZooKeeper goes on counting, and tells a client of Veche that its session has expired, although that has
// seen later writes than the export has.
func moveOut(t *testing.T, members int) {
	t.Parallel()
	bed, dir := successors(t, 1), filepath.Join(t.TempDir(), "export")
	n1 := bed.Members[0]
	importAt(bed, n1, filepath.Join(recorded, "gzip"))
	n1.Serve(listOf(bed))
	bed.Settle()
	old := open(bed, n1, longSession)
	old.expectAll(create("/mine", "", zkwire.Ephemeral), create("/app/box/n", "", zkwire.Sequential), protectedNode("/protected"))
	want := treeText(t, n1.ZooKeeperAddr())
	vecheSays(bed, "a dataDir for ZooKeeper", "backup", dir, "--format=zookeeper", "--endpoints", n1.ClientAddr())
	old.expectAll(numbered(100, func(name string) zkwire.Request { return set("/mine", name) })...)

	e := originals(t, members, 1)
	adopt(dir, e...)
	for _, port := range serve(e...) {
		mustHaveTree(t, port, want)
	}
	if _, err := connect(t, e[0].port, old.Hello); err != zktest.ErrExpired {
		t.Errorf("a client of Veche is not told that its session has expired: %v", err)
	}
	r := superAt(t, e[0].port).expect(zkwire.OK, create("/app/box/n", "", zkwire.Sequential))
	if name := r.Text(); name != "/app/box/n0000000003" || r.Zxid <= old.Hello.Zxid {
		t.Errorf("the next node is %s, at the zxid %#x after %#x", name, r.Zxid, old.Hello.Zxid)
	}
	want = treeText(t, e[0].port)
	for _, z := range e {
		z.Kill()
	}
	bed.StopAll()
	n1.Wipe()
	if _, said := importNewest(bed, e); !strings.Contains(said, "the tree has ZooKeeper's digest") {
		t.Errorf("the second import says:\n%s", said)
	}
	bed.StartAll()
	mustHaveTree(t, n1.ZooKeeperAddr(), want)
}

const movingPage = "../../docs/operate/migrating.md#from-zookeeper"

// readerIn returns a function that runs a block of the page in dir, and checks its output apart from numbers.
func readerIn(t *testing.T, dir string) func(script, want string) {
	numbers := regexp.MustCompile(`(0x|\.)?\d[\da-f._]*( (B|KiB))?`)
	return func(script, want string) {
		t.Helper()
		want = regexp.MustCompile(`(?m)^   `).ReplaceAllString(want, "") // the blocks are in lists
		out := must(os.Create(filepath.Join(t.TempDir(), "out")))        // the servers would hold a pipe open
		defer out.Close()
		cmd := exec.Command("timeout", "--foreground", "3m", "bash", "-ec", script)
		cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(testenv.Veche(t))+":"+os.Getenv("PATH"))
		cmd.Dir, cmd.Stdout, cmd.Stderr = dir, out, out
		err := cmd.Run()
		got := string(must(os.ReadFile(out.Name())))
		if t.Log(got); err != nil || !strings.Contains(numbers.ReplaceAllString(got, "N"), numbers.ReplaceAllString(want, "N")) {
			t.Fatalf("%s\nprints that, and the page shows\n%s\n%v", script, want, err)
		}
	}
}

// Goal: the procedures of the manual carry a tree in and out again, and print what it shows, apart from numbers.
// Method: the test stops and starts the ZooKeepers and Veche where the page tells the reader to.
func TestMoveLong_Page(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	if !inOwnNetwork(t) { // the page has fixed ports
		return
	}
	commands, shown := testenv.CodeBlocks(t, movingPage, "sh", 8), testenv.CodeBlocks(t, movingPage, "text", 4)
	dir := t.TempDir()
	run := readerIn(t, dir)
	bed, e := processes(t, 0, testbed.Options{}), originals(t, 3, 1)
	for i := range e {
		e[i].port = fmt.Sprint("127.0.0.1:218", i+1)
		e[i].configure(fmt.Sprint("clientPort=218", i+1), fmt.Sprint("dataDir=", dir, "/zk", i+1))
		testenv.Check(t, os.Rename(e[i].Dir(), fmt.Sprint(dir, "/zk", i+1)))
	}
	ports := serve(e...)
	owner := must(connect(t, ports[0], zkwire.Hello{Timeout: int32(patient.Milliseconds())}))
	owner.KeepAlive(20 * time.Millisecond)
	want := owner.plantSample()
	hasSample := func() {
		for _, port := range ports {
			c := must(connect(t, port, zkwire.Hello{Timeout: int32(patient.Milliseconds())}))
			c.KeepAlive(20 * time.Millisecond)
			if c.expect(zkwire.OK, digestLogin(ownerCredentials)); c.subtreeText("/app") != want {
				t.Fatalf("%s has\n%s\nin place of\n%s", port, c.subtreeText("/app"), want)
			}
		}
	}
	hasSample()
	testenv.Check(t, os.Symlink(e[0].dir, filepath.Join(dir, "conf1")))
	run(commands[0], "Other members can join it.\n"+shown[0])
	for _, z := range e {
		z.Kill()
	}
	run(commands[1], shown[1])
	run(commands[1][:strings.Index(commands[1], "\n")+1]+commands[2]+"jobs -p >pids", "")
	must(connect(t, e[1].port, owner.Hello)).expect(zkwire.OK, set("/app", "written in Veche"))
	c := must(connect(t, e[1].port, owner.Hello))
	c.expect(zkwire.OK, digestLogin(ownerCredentials))
	want = c.subtreeText("/app")
	hasSample()
	run(commands[3], shown[2])
	run(commands[6], shown[3])
	run("kill -KILL $(cat pids)", "")
	bed.Until("Veche has ended", func() bool {
		return !slices.ContainsFunc(ports, func(port string) bool { return zktest.Srvr(port, hang) != "" })
	})
	run(commands[7], "")
	serve(e...)
	hasSample()
}

// Goal: the page takes a standalone ZooKeeper to three voters, which keep its tree and its session without the first one.
func TestMoveLong_PageFromStandalone(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	if !inOwnNetwork(t) { // the page has fixed ports
		return
	}
	commands, dir := testenv.CodeBlocks(t, movingPage, "sh", 8), t.TempDir()
	run, bed, z := readerIn(t, dir), processes(t, 0, testbed.Options{}), originals(t, 1, 1)[0]
	testenv.Check(t, os.Remove(filepath.Join(z.Dir(), "myid")))
	owner := must(connect(t, serve(z)[0], zkwire.Hello{Timeout: int32(patient.Milliseconds())}))
	owner.KeepAlive(20 * time.Millisecond)
	want := owner.plantSample()
	z.Kill()
	testenv.Check(t, os.Rename(z.Dir(), filepath.Join(dir, "zk1")))

	run(commands[4]+"echo $! >first\n"+commands[5]+"jobs -p | tail -n 2 >others", "n1 is a cluster of one now")
	bed.Until("three members vote", func() bool {
		list, err := exec.Command(testenv.Veche(t), "member", "list", "--endpoints", "127.0.0.1:27010").Output()
		return err == nil && strings.Count(string(list), " voter ") == 3
	})
	// A member that resumes the session has caught up, and so knows all voters.
	for _, port := range []string{"127.0.0.1:2182", "127.0.0.1:2183"} {
		must(connect(t, port, owner.Hello))
	}
	run("kill -KILL $(cat first)", "")
	c := must(connect(t, "127.0.0.1:2183", owner.Hello))
	if c.expect(zkwire.OK, digestLogin(ownerCredentials)); c.subtreeText("/app") != want {
		t.Errorf("n3 has\n%s\nin place of\n%s", c.subtreeText("/app"), want)
	}
	run("kill -KILL $(cat others)", "")
}
