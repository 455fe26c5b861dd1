package bench

// Why a goal of veche bench kv may be missed, by profiles of the servers.
const (
	whyPut  = "since requests from the network come one by one, so that few share a sync of the disks"
	whyRead = "since a leader asks another member whether it still leads; " +
		"serve --lease-reads does without"
	whyLone    = "since each request and message passes between goroutines, and wakes a thread for that"
	whyRenewal = "since a leader asks another member whether it still leads, which etcd's does not"
	whyTell    = "but the machine's other load matters; compare the processor time"
	whyDisk    = "since snapshots are written besides the log, whose files are filled with zeros first"
	whyRestart = "but the machine's other load matters; compare the processor time"
)
