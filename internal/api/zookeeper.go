package api

// TreeReport describes ZooKeeper's tree.
type TreeReport struct {
	Nodes      int   `json:"nodes"` // with the four that every tree has; 0 before the first session
	Sessions   int   `json:"sessions"`
	Zxid       int64 `json:"zxid"`
	Size       int64 `json:"size"` // in bytes, as the quota counts it
	Ephemerals int   `json:"ephemerals"`
	DataSize   int64 `json:"data_size"` // the bytes of paths and data
}

// ZooKeeperReport describes the tree as a member has it, and that member's port for ZooKeeper's clients.
type ZooKeeperReport struct {
	TreeReport
	Address     string `json:"address,omitempty"` // the first of the port; empty without one
	Connections int    `json:"connections"`       // that hold a session
	Watches     int    `json:"watches"`
}

// A Figure is a number that ZooKeeper's monitors read.
type Figure struct {
	Name, Help string
	Value      float64
	Counter    bool // it never falls
}
