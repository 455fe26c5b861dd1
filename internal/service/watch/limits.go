package watch

// Limits of watches.
const (
	// QueueMax limits the events that wait in the queue of one stream. Beyond it
	// its watchers read from the store, when their client has read the queue.
	QueueMax = 1 << 20
	// answersMax is from which length of its queue on a stream receives no requests:
	// each may add an answer.
	answersMax = 1000
	// A watcher that reads from the store begins no further revision after pieceBytes of memory, or
	// scanMax changes of its range: less than a millisecond. The hub stops after as many changes.
	pieceBytes = 128 << 10
	scanMax    = 10_000
	// batchMax limits the changes that the hub copies while nothing is applied. It reads more from a clone.
	batchMax = 1 << 10
	// loadMax limits the values of one revision that the hub loads from disk. Watchers that
	// need more read them by themselves, when there is memory.
	loadMax = 2 << 20
	// shareBytes is the size from which a response refers to a value instead of copying it.
	shareBytes = 4 << 10
	// responseMax keeps the length of a response within 31 bits.
	responseMax = 1<<31 - 1<<10
	// itemBytes is the memory of a response in a queue, eventBytes that of an event in a list, and
	// watcherBytes that of a watcher.
	itemBytes    = 128
	eventBytes   = 24
	watcherBytes = 1 << 10
)
