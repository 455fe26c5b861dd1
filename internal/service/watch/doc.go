// Package watch passes the changes of a store to the clients that watch it.
//
// One goroutine serves all watchers, and encodes each event once.
//
// It must never skip or repeat an event, make a write wait for a client, keep values alive while it waits for
// one, or import a protocol.
//
// Start reading with watch.go, which has the requests of a stream. hub.go has the watchers of all streams.
// pass.go puts each new revision into the queues of its watchers, which index.go finds, and stream.go sends a queue.
// A watcher that is behind reads from the store instead, in catch_up.go. config.go has all that the package needs from the service.
package watch
