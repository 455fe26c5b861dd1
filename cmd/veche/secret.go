package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"veche/internal/daemon/cli"
	"veche/internal/sys/secret"
)

const secretLong = `Print a new random secret of 256 bits. Candidates of veche elect --peers that share it
use TLS, and need no certificates. Give it to them, and to commands such as veche status,
in the variable VECHE_SECRET, or in a file that --secret-file or VECHE_SECRET_FILE names.

Whoever has the secret may do everything in the cluster.`

func secretCommand() *cobra.Command {
	return &cobra.Command{
		Use: "secret", Short: "Make a secret that candidates share instead of certificates", Long: secretLong, Args: namedArgs,
		Example: `  (umask 077; veche secret > veche.secret)`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if _, err := fmt.Fprintln(cmd.OutOrStdout(), secret.New()); err != nil {
				return cli.Failf("the secret was not written: %v", err)
			}
			return nil
		},
	}
}
