package table

const (
	// shareMax is how many puts or gets share a transaction. The puts keep all other writers waiting meanwhile.
	shareMax = 256
	// shareRate is how many bytes they may have for each second of the TTL, from shareBytesMin to shareBytesMax. In
	// hexadecimal, the slowest line that the store supports passes them in a sixteenth of the TTL.
	shareRate, shareBytesMin, shareBytesMax = 8 << 10, 8 << 10, 128 << 10
)

// A Share is the puts, or the gets, of one transaction. It stays so small that a renewal can wait behind it.
type Share struct {
	TTL Time

	count, bytes int
}

// ShareBytes returns how many bytes the requests of a Share may have, and so may their answers.
func ShareBytes(ttl Time) int {
	return int(min(max(ttl/(second/shareRate), shareBytesMin), shareBytesMax))
}

// Admits adds a request of some bytes, and reports whether it has found room. The first one always does.
func (s *Share) Admits(bytes int) bool {
	if s.count > 0 && (s.count == shareMax || s.bytes+bytes > ShareBytes(s.TTL)) {
		return false
	}
	s.count, s.bytes = s.count+1, s.bytes+bytes
	return true
}

// Split returns where the requests of a transaction are divided for two further ones, or 0 if its outcome is theirs.
//
// undone says that the server has certainly undone it. One request may be the cause, so each fails only in a
// transaction of its own. After any other failure, a put may still take effect, and must not be sent again.
func Split(requests int, undone bool) int {
	if !undone {
		return 0
	}
	return requests / 2
}
