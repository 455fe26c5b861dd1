package api

// TreeReport describes ZooKeeper's tree.
type TreeReport struct {
	Nodes    int   `json:"nodes"` // with the four that every tree has; 0 before the first session
	Sessions int   `json:"sessions"`
	Zxid     int64 `json:"zxid"`
	Size     int64 `json:"size"` // in bytes, as the quota counts it
}

// ZooKeeperReport describes the tree as a member has it, and that member's port for ZooKeeper's clients.
type ZooKeeperReport struct {
	TreeReport
	Address     string `json:"address,omitempty"` // the first of the port; empty without one
	Connections int    `json:"connections"`       // that hold a session
	Watches     int    `json:"watches"`
}
