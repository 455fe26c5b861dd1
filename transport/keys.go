package transport

import (
	"log/slog"

	"veche/internal/sys/secure"
)

// Keys are the certificate, the key and the authorities of one member. Run their method Watch to follow the files.
type Keys = secure.Keys

// OpenKeys reads a directory that veche certs has written. The log receives refusals, and may be nil.
func OpenKeys(dir string, log *slog.Logger) (*Keys, error) { return secure.Open(dir, log) }
