// Package kube makes the requests to Kubernetes that package roster needs: it reads and writes one Lease, and lists pods.
//
// A founder takes a pod that is not listed for dead. So no read may come from a stale cache, and an answer that
// is incomplete or not understood is an error. The package decides nothing about a founding.
//
// Start reading with lease.go and pods.go. test/kubernetes checks what they assume against a real API server.
package kube
