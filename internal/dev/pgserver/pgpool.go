//go:build linux

package pgserver

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A Pgpool is pgpool before a primary and a standby. It sends all that it takes for a read to the standby.
type Pgpool struct {
	process
}

// Pgpool starts one with this server as the primary. The settings are lines of pgpool.conf. The caller must close it.
func (s *Server) Pgpool(standby *Server, c Config) (*Pgpool, error) {
	process, err := newProcess(c.Addr, c.Netns)
	if err != nil {
		return nil, err
	}
	p := &Pgpool{process}
	settings := []string{
		"backend_clustering_mode=streaming_replication", "backend_flag0=ALWAYS_PRIMARY", "sr_check_period=0",
		"listen_addresses='" + p.Host + "'", "port=" + p.Port, "pcp_listen_addresses=''", "num_init_children=8",
		"socket_dir='" + p.Dir + "'", "pcp_socket_dir='" + p.Dir + "'", "logdir='" + p.Dir + "'", "pid_file_name=pid",
	}
	for i, b := range []*Server{s, standby} {
		settings = append(settings,
			fmt.Sprintf("backend_hostname%d='%s'\nbackend_port%[1]d=%[3]s\nbackend_weight%[1]d=%[1]d", i, b.Host, b.Port))
	}
	err = errors.Join(p.WriteFile("pgpool.conf", strings.Join(slices.Concat(settings, c.Settings), "\n")+"\n"),
		p.WriteFile("pool_passwd", User+":TEXT"+Password+"\n"), p.WriteFile("pcp.conf", ""))
	if err == nil {
		cmd := command(p.Dir, "pgpool", "-n", "-f", p.Dir+"/pgpool.conf", "-F", p.Dir+"/pcp.conf")
		err = p.start(cmd, "successfully started")
	}
	if err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// Select returns the value of an expression, as User gets it through the pool.
func (p *Pgpool) Select(expression string) (string, error) {
	return output(command(p.Dir, "psql", "-XAtc", "select "+expression, p.URL()))
}
