package main

import (
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/daemon/repair"
	"veche/internal/service/api"
)

const etcdLong = `Run one server with etcd's settings and defaults. The program does the same if it is
called by a link named etcd, so units, manifests and scripts for etcd need no change.

Unlike veche serve, it is named "default" and keeps its data in NAME.etcd, logs JSON,
accepts TLS 1.2, and only warns of listeners without TLS. With an empty data directory
and no other server in --initial-cluster it bootstraps a cluster, unless an earlier one
dials it within the first seconds. So one command line serves every start. It also
starts on what etcdutl snapshot restore has written, and discards no history by default.

Exit codes are those of veche serve, but a server that is removed while it runs exits
with 0, unless its folder member was removed too. --version prints the release of etcd
whose API is served.`

// calledAsEtcd reports whether the program has etcd's name, perhaps with a version: etcd-3.6.4.
func calledAsEtcd(program string) bool {
	rest, ok := strings.CutPrefix(filepath.Base(program), "etcd")
	return ok && strings.Trim(rest, "-_.v0123456789") == ""
}

func etcdCommand() *cobra.Command {
	cmd := serving(&cobra.Command{Use: "etcd", Short: "Run one server in the place of etcd", Long: etcdLong}, config.Config{AsEtcd: true, RestoreEtcd: restoreEtcd})
	serve := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) > 0 && (args[0] == "gateway" || args[0] == "grpc-proxy"):
			return cli.Usagef("there is no %s here; run etcd's own in front of this cluster", args[0])
		case asksFor(args, "version"):
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "etcd Version: %s\nGit SHA: %s\nGo Version: %s\nGo OS/Arch: %s/%s\n",
				api.EtcdVersion, strings.Join(strings.Fields(versionLine())[:2], "-"), runtime.Version(), runtime.GOOS, runtime.GOARCH)
			return err
		}
		return serve(cmd, args)
	}
	cmd.Flags().Bool("version", false, "print the version as etcd does")
	return cmd
}

// restoreEtcd restores a database that etcdutl has written. That has checked the hash, and raised the
// revision if it was asked to.
func restoreEtcd(ctx context.Context, r config.EtcdRestore) error {
	call := restoreCall{Restoration: repair.Restoration{File: r.File, Dir: r.Dir, Name: r.Name, Cluster: r.Cluster, Out: r.Out, Progress: r.Progress}, byEtcdutl: true}
	return call.fromEtcd(ctx, true)
}
