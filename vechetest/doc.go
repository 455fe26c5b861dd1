// Package vechetest runs several members of package veche in one test, without sockets or
// files, and lets the test cut, freeze and crash them.
//
//	synctest.Test(t, func(t *testing.T) { // virtual time: a lost leader costs no waiting
//		w := vechetest.New("a", "b", "c")
//		a, err := veche.Open("data", "a", w.Peers(), &list{}, veche.Config{Test: w.Member("a")})
//		...
//		w.Member("a").Cut() // nothing reaches the others any more
//	})
//
// The members run the same code as in production, but for the network, the disk and the
// clock. In a bubble of testing/synctest their time is the bubble's; elsewhere it is real.
//
// The race detector of Go 1.26 can crash if goroutines of a bubble wait for timers that are due
// already, such as time.After(0) (go.dev/issue/78156). If your own code does that, test with
// -race -cpu 1.
package vechetest
