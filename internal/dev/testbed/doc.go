// Package testbed runs real servers and stewards, in virtual time or as processes, and gives them faults.
//
//	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
//		old, other := c.Leader(), c.Follower()
//		other.Put("k", "v", other.Grant(10*time.Second))
//		old.Kill()
//		c.Pass(9 * time.Second)
//		other.MustHave("k", "v")
//	})
//
// A Member is a machine with an address and a disk. Its process reads real flags, and has real files, Pebble, gRPC
// and TLS. In virtual time, its platform.Platform is the bed's.
// Member.Beside adds a secondary process to a machine.
// The test plays a steward's Application, or leaves that to a Worker.
// A test sees what an operator would: ports, logs, files and exits.
//
// Virtual time passes only while every goroutine waits, so a busy machine changes no timeout. The order of goroutines
// still varies, and no seed replays a run. So a failure prints all logs and faults on one time line.
//
// Only the test's goroutine may call the methods. Any goroutine may use the connections and contexts that they
// return, and play an Application.
//
// Report failures with c.Fatal and c.Error, not with the outer t. A process that exits does not fail the test by
// itself, so check it with Runs or MustExit.
//
// Cluster.Found returns once the cluster works. To strike earlier, give "--initial-cluster="+List(...) to each
// member's Serve. steward_test.go has examples of stewards, and test/whole has a replacement and a restore.
//
// # Processes
//
// A test that needs the kernel or another program has the build tag system, and uses the same methods:
//
//	c := testbed.Processes(t, 3)
//	c.Leader().Kill()
//	c.Leader().Put("k", "v", 0)
//
// All members are on 127.0.0.1. Member.Exec makes any program a member, and Cluster.Spawn starts a client.
// Cut and Delay need Options.Proxied. Lose, LoseLarge, ResetAt, HangMachine, SlowMachine, Kubernetes
// and the faults of disks exist only in virtual time; test/faults and test/volumes have the kernel's own.
//
// # How a virtual member differs from a real machine
//
//   - Goroutines cannot be killed. Kill cuts them off, and the member goes on with a copy of its files.
//   - Nor can they be stopped. Pause stops their clock, sockets and syncs, but Go's timers still fire.
//   - There are no power cuts: a kill keeps all that was written.
//   - A slow or hung disk delays the syncs of the log and of snapshots, but not Pebble's.
//   - A full disk refuses the writes of the log, of snapshots and of Pebble, but not those of small files.
//   - The limit of memory sizes quotas and buffers. The heap is not measured, since all members share it.
//   - A steward serves --stdio. It runs no command and no health check, and cannot see its application die.
//   - A test closes the listeners of Member.Sockets itself.
//   - There are no signals, life lanes or unix sockets, and only the host names of Member.TakeHostName.
//   - Go's resolver is not replaced, so the bed refuses --discovery-srv, and a test must give no
//     certificate with host names to --peer-cert-file.
//
// # If a test hangs
//
// Virtual time stands still while a goroutine waits for a sync.Mutex. If the holder waits for time, the test
// hangs, and go test -timeout shows both. Such a mutex must be one of package longlock.
// Time also stands still during a wait for a channel from outside the test. The watches of etcd's client have one,
// which internal/daemon/server/main_test.go removes.
//
// Start reading with cluster.go and member.go. virtual.go and guest.go are the one tier, and processes.go and
// program.go are the other.
package testbed
