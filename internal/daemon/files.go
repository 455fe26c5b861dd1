package daemon

import (
	"log/slog"

	"veche/internal/daemon/cli"
	"veche/internal/service/listen"
	"veche/internal/state/values/engine"
)

// fileShares are the connections that each port may hold, and the open files of the values on disk.
type fileShares struct{ clients, http, peers, values int }

// filesForAll divides the files that this process may open. A server that is embedded leaves half
// of them to the program around it.
func filesForAll(log *slog.Logger, embedded bool) (fileShares, error) {
	limit := listen.OpenFilesMax()
	files := limit
	if embedded {
		files = max(limit/2, min(limit, leastOpen))
	}
	s, ok := partFiles(files)
	if !ok {
		return s, cli.Usagef("this process may open only %d files and connections, and needs %d: raise the limit (ulimit -n, or LimitNOFILE of systemd)", limit, leastOpen)
	}
	if limit < fewFiles {
		log.Warn("this process may open few files, so it takes few connections; raise the limit (ulimit -n)",
			"files", limit, "clients", s.clients)
	}
	return s, nil
}

// partFiles assigns to clients the files that the log, the values and the other ports leave. It
// returns false if these are too few.
func partFiles(files int) (fileShares, bool) {
	if files < leastOpen {
		return fileShares{}, false
	}
	rest := files - ownFiles
	s := fileShares{http: max(min(rest/10, listen.HTTPConnsMax), rest/32), peers: min(max(rest/10, 3*cli.MaxMembers), peerFiles)}
	s.values = min(max(rest/16, engine.FilesMin), valueFiles)
	s.clients = rest - s.http - s.peers - s.values - min(rest/5, spareFiles)
	return s, true
}
