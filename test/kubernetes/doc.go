// Package kubernetes is a test layer, not a library: the programs of Kubernetes as they are
// released, with Veche as their store.
//
//	go test -tags kubernetes -v ./test/kubernetes
//
// It needs kube-apiserver, kube-controller-manager, kube-scheduler and kubectl in PATH, and fails without them.
// One test moves from etcd and back; it builds etcd and its tools from the module in test/etcd.
//
// Another runs the application of deploy/kubernetes, and needs root and Erlang. rows_test.go has its rows, and
// events_test.go and failures_test.go play them. make bench-kubernetes plays all rows, for Veche and for client-go.
// make try-kubernetes keeps a cluster running.
package kubernetes
