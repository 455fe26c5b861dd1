package auth

import "time"

// Limits of access.
const (
	// refusalsEvery is how often refused requests of one client are logged, and refusalsMax the
	// number of clients that have lines of their own.
	refusalsEvery = 10 * time.Second
	refusalsMax   = 1000
	// outcomeShown limits the runes of an error in a line of the audit.
	outcomeShown = 300
	// revokedEvery is how often the token of an open stream is checked.
	revokedEvery = 10 * time.Second
)

// The defaults of logins, which are etcd's.
const (
	DefaultTokenTTL   = 5 * time.Minute
	DefaultBcryptCost = 10
)

// Limits of logins.
const (
	// passwordBytesMax is the most that bcrypt hashes.
	passwordBytesMax = 72
	// loginsMax limits the logins that wait for a hash. Once half as many wait,
	// only lines shorter than shortLine grow.
	loginsMax = 2048
	shortLine = 8
	// guessPause is what a wrong guess at a known password costs each of guessGroups groups of
	// addresses. Beyond guessPauseMax of them, every login of that group waits for a hash.
	guessPause    = 10 * time.Millisecond
	guessPauseMax = 5 * time.Second
	guessGroups   = 16
	// knownPasswordsMax and twice loginsKept limit what is remembered of passwords and tokens: about
	// 5 and 15 MiB.
	knownPasswordsMax = 10_000
	loginsKept        = 16_384
)
