// Package kubernetes is a test layer, not a library: the programs of Kubernetes as they are
// released, with Veche as their store.
//
//	go test -tags kubernetes -v ./test/kubernetes
//
// It needs kube-apiserver, kube-controller-manager, kube-scheduler and kubectl in PATH, and fails without them.
// One test moves from etcd and back; it builds etcd and its tools from the module in test/etcd.
//
// Another runs the application of deploy/kubernetes, and needs root and Erlang. application_test.go has its rows,
// and events_test.go plays them. make bench-kubernetes plays all rows, and make try-kubernetes keeps a cluster running.
package kubernetes
