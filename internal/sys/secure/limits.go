package secure

import "time"

const (
	// rereadEvery is how often the files are read. Newer ones are used after one or two
	// readings; so long a connection may outlive its certificate.
	rereadEvery = 5 * time.Second
	// sayEvery is how often one reason for refusals is logged for one host.
	sayEvery = time.Minute
	// warnEvery is how often the log says that a certificate expires.
	warnEvery = 24 * time.Hour
	// quietMax limits the lines that are remembered for that. Beyond it, strangers at any
	// number of addresses cause one line a minute for each of some ten reasons.
	quietMax = 64
	// trustedShown limits the authorities of others in the status and the metrics, since a file may have hundreds.
	trustedShown = 8
	// fileMax limits the size of a file: hundreds of authorities, or some 20,000 revoked
	// certificates.
	fileMax = 1 << 20
	// goodbyeMax is how long a closed connection may take to send its goodbye, which waits for a
	// client that reads nothing.
	goodbyeMax = 100 * time.Millisecond
	// handshakeBytesMax limits what is received during a handshake: ten times what long
	// chains of certificates need.
	handshakeBytesMax = 32 << 10
	// lingerMax is how long a refused connection may wait for the other side to read why.
	lingerMax = time.Second
	// lookupMax limits the questions to DNS about the address that a member connects from: a
	// resolver asks its second server after 5 s. A good answer is kept for sourceKept, for at most
	// sourcesMax certificates and addresses, which is several for each member.
	lookupMax  = 8 * time.Second
	sourceKept = time.Minute
	sourcesMax = 64
	// tokenBytes is the length of a token: it cannot be guessed, so its hash needs no salt.
	tokenBytes = 32
)
