// Package matrix is the benchmark of make bench-matrix. It measures Veche beside etcd, ZooKeeper and hashicorp/raft,
// with distant members and slow disks. docs/reference/figures.md has the method and the results.
//
// Start reading with cells_test.go and measure_test.go.
package matrix
