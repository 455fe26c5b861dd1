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
package vechetest
