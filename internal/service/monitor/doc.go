// Package monitor is the front end for people and monitors: health checks, the status, metrics,
// events and the dashboard. It must never change the state of the cluster, or import another
// front end. Its status, metrics and probes must answer while the state machine or the disk hangs.
//
// Start reading with monitor.go and routes.go. The other files are:
//
//	health.go status.go    health checks, and the status of a member
//	progress.go            the verdict on progress, in the status and the metrics
//	metrics*.go            metrics
//	zookeeper.go           ZooKeeper's tree and port, in both
//	journal.go events.go   the newest events, and their stream
//	dashboard*.go          the dashboard's data: all members, polled once for all readers
package monitor
