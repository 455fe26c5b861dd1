package zkconn

// Unsent events may fill half of the memory for watchers. Beyond that, backlogPart is the part of the free memory
// that those of one connection may take. So any number of stalled clients leave some of it to the others.
const backlogPart = 4

// MayLag reports whether a connection may add to its backlog, given what is used of the memory for watchers, and its limit.
func MayLag(backlog, used, limit int64) bool {
	return used < limit/2 || backlog <= (limit-used)/backlogPart
}
