// Package kube makes the requests to Kubernetes that package roster needs: it reads and writes one Lease, and lists
// pods.
//
// A founder takes a pod that is not listed for dead. So no read may come from a stale cache, and an answer that
// is incomplete or not understood is an error. The package decides nothing about a founding.
//
// Start reading with lease.go and pods.go. test/kubernetes checks what they assume against a real API server.
//
// # Reasons
//
// Candidates use plain HTTP instead of client-go. They need only a few requests, and client-go would add about 40
// modules. Its caches would not help, since a founder must not act on a stale list. The cost is that only a pod's
// service account works, and no kubeconfig.
//
// Only Kubernetes itself can say that a pod is gone. A voter's pod that no list has is fetched by its name, since it
// may only have lost its label.
//
// Another leader election may write the same Lease object, even with the same pod as its holder. To reveal that, the
// roster repeats the renewTime that was written with it. If the two times differ, the cluster stops, and founders
// wait.
//
// A first start does not wait if the founder may list the pods. A blank Lease object among new pods could also follow
// a reset, but the old terms have then ended with their pods. Each steward leaves a file in its pod, which shows that
// an application there may still hold a term.
//
// Kubernetes shows most old copies of the roster. The roster holds the UID of its Lease object, which shows a restored
// backup. The object's managed fields show whether another program has changed the roster last. They cannot show that
// if they were overwritten too, or if the store of Kubernetes was restored.
package kube
