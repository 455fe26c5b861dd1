package reach

import (
	"strings"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/elect/postgres"
)

// CheckPeers refuses the values of --peers that were removed, and names what replaces them.
func CheckPeers(text string) error {
	switch {
	case strings.Contains(text, "="): // a list, whose first name may be dns
	case config.IsLease(text):
		return cli.Usagef("--peers kubernetes:LEASE:PORT was removed. Use --witness kubernetes:LEASE, "+
			"and let the pods' Role create the Lease object. %s", config.HowToReplace)
	case strings.HasPrefix(strings.ToLower(strings.TrimSpace(text)), "dns:"):
		return cli.Usagef("--peers dns:NAME:PORT was removed. Use --store with PostgreSQL, --witness on "+
			"Kubernetes, or a list of fixed addresses in --peers. %s", config.HowToReplace)
	}
	return nil
}

// CheckWitness refuses a database as the witness. source is the flag or the variable that has the text.
func CheckWitness(source, text string) error {
	if postgres.IsURL(text) {
		return cli.Usagef("%s names PostgreSQL, which can no longer be the witness. Give the same URL to --store or "+
			"VECHE_STORE, or to the setting store of a package. %s", source, config.HowToReplace)
	}
	return nil
}
