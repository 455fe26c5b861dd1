package main

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"veche/internal/daemon/certstore"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/sys/secure"
)

const certsLong = `Make certificates for a cluster. Each server and client gets a directory for --tls.

  veche certs n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3
      makes an authority, certs/n1, certs/n2 and certs/n3 for servers, and certs/admin
      for an operator. Several addresses or host names of a server have commas between.
  veche certs n4=10.0.0.4
      adds a server.
  veche certs --role writer job
      adds a client: a reader reads keys, a writer also writes them, an operator may do all.
  veche certs --role reader --token grafana
      prints a token for a client without a certificate.
  veche certs n1 admin
      renews certificates with new keys. The previous ones remain valid until they expire.
  veche certs --revoke job
      ends all certificates and tokens with a name.
  veche certs
      shows all, and repairs the directories.

The authority, certs/ca.crt and certs/ca.key, is never replaced. Whoever has ca.key can make
certificates for everything, so it belongs on no server.`

const (
	adminName      = "admin" // the operator who comes with the authority
	defaultCluster = "veche"
)

// certsCall is what the command line of veche certs says.
type certsCall struct {
	dir, cluster, role string
	token, revoke      bool
	out, errs          io.Writer
}

func certsCommand() *cobra.Command {
	var c certsCall
	cmd := &cobra.Command{
		Use:   "certs [NAME=ADDRESS | NAME]...",
		Short: "Make certificates and tokens for servers and clients",
		Long:  certsLong,
		RunE: func(cmd *cobra.Command, args []string) error {
			c.out, c.errs = cmd.OutOrStdout(), cmd.ErrOrStderr()
			return c.run(args)
		},
	}
	cmd.Flags().StringVar(&c.dir, "dir", "certs", "directory of the authority and of all that it makes")
	cmd.Flags().StringVar(&c.cluster, "cluster", "", "name of the cluster, for a new authority (default veche)")
	cmd.Flags().StringVar(&c.role, "role", "", "what a new client may do: reader, writer or operator")
	cmd.Flags().BoolVar(&c.token, "token", false, "make a token instead of a certificate")
	cmd.Flags().BoolVar(&c.revoke, "revoke", false, "revoke all certificates and tokens with these names")
	cmd.MarkFlagsMutuallyExclusive("revoke", "token")
	cmd.MarkFlagsMutuallyExclusive("revoke", "role")
	return cmd
}

// holder is who a certificate is for.
type holder struct {
	name  string
	hosts []string // of a server
}

func (c *certsCall) run(args []string) error {
	wanted, err := parseHolders(args)
	if err != nil {
		return err
	}
	if c.role != "" {
		if _, err := secure.ParseRole(c.role); err != nil {
			return cli.Usagef("--role: %v", err)
		}
	}
	if (c.revoke || c.token) && len(wanted) == 0 {
		return cli.Usagef("say whose certificates or token: veche certs %s NAME", map[bool]string{true: "--revoke", false: "--role reader --token"}[c.revoke])
	}
	if _, err := os.Stat(filepath.Join(c.dir, certstore.AuthorityCert)); err != nil && (len(wanted) == 0 || c.revoke || c.token) {
		return cli.Usagef("%s has no authority yet; name the servers with their addresses, like: veche certs n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3", c.dir)
	}
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return cli.Failf("%s cannot be made: %v", c.dir, cli.PlainPathError(err))
	}
	lock, err := os.Open(c.dir)
	if err != nil {
		return cli.Failf("%s cannot be read: %v", c.dir, cli.PlainPathError(err))
	}
	defer lock.Close() // which unlocks it
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return cli.Failf("%s cannot be locked: %v", c.dir, err)
	}
	s, err := certstore.Open(c.dir)
	if err != nil {
		return err
	}
	for _, w := range s.Warnings {
		_, _ = fmt.Fprintln(c.errs, w)
	}
	switch {
	case c.revoke:
		err = c.end(s, wanted)
	case c.token:
		err = c.makeTokens(s, wanted)
	case len(wanted) > 0:
		err = c.makeCerts(s, wanted)
	default:
		if err = s.Share(); err == nil {
			c.show(s, s.Names())
		}
	}
	return err
}

// parseHolders reads names with addresses. A list like that of --initial-cluster is as good as
// an argument for each.
func parseHolders(args []string) (all []holder, err error) {
	for _, arg := range args {
		first := len(all)
		for part := range strings.SplitSeq(arg, ",") {
			name, host, ok := strings.Cut(part, "=")
			if !ok && len(all) > first && all[len(all)-1].hosts != nil {
				host = name
			} else {
				all = append(all, holder{name: name})
			}
			h := &all[len(all)-1]
			switch {
			case !secure.GoodName(h.name) || slices.Contains(certstore.Files, h.name):
				return nil, cli.Usagef("%q cannot be a name; take letters, digits, dots, hyphens and underscores, like n1=10.0.0.1", h.name)
			case slices.ContainsFunc(all[:len(all)-1], func(o holder) bool { return o.name == h.name }):
				return nil, cli.Usagef("%s is named twice; give all addresses at once, like %s=10.0.0.1,10.1.0.1", h.name, h.name)
			case !ok && host == "":
				continue
			}
			if plain, _, err := net.SplitHostPort(host); err == nil && net.ParseIP(host) == nil {
				host = plain
			} else if address, ok := strings.CutPrefix(host, "["); ok {
				host = strings.TrimSuffix(address, "]")
			}
			if net.ParseIP(host) == nil && !config.GoodName(strings.TrimPrefix(host, "*.")) || cli.EveryAddress(host) {
				return nil, cli.Usagef("%q cannot be an address of %s; take an IP address or a host name", host, h.name)
			}
			h.hosts = append(h.hosts, host)
		}
	}
	return all, nil
}

// makeCerts makes certificates, and first the authority unless there is one.
func (c *certsCall) makeCerts(s *certstore.Store, wanted []holder) error {
	if len(s.Issued) == 0 {
		if slices.ContainsFunc(wanted, func(h holder) bool { return h.name == adminName }) {
			return cli.Usagef("%s is the name of the operator, which is made with the authority; take another one", adminName)
		}
		if !slices.ContainsFunc(wanted, func(h holder) bool { return len(h.hosts) > 0 }) {
			return cli.Usagef("begin with the servers and their addresses, like: veche certs n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3")
		}
	}
	owners, hosts := make([]secure.Identity, len(wanted)), make([][]string, len(wanted))
	for k, h := range wanted {
		var err error
		if owners[k], hosts[k], err = c.resolve(s, h); err != nil {
			return err
		}
	}
	before, first := s.Servers(), len(s.Issued) == 0 // also if an earlier command was interrupted
	if len(s.Authorities) == 0 {
		if err := s.Found(owners[0].Cluster); err != nil {
			return err
		}
	}
	if first {
		owners, hosts = append(owners, secure.Identity{Cluster: owners[0].Cluster, Role: secure.Operator, Name: adminName}), append(hosts, nil)
	}
	names := make([]string, len(owners))
	for k, i := range slices.Backward(owners) { // the operator first
		if err := s.Issue(i, hosts[k]); err != nil {
			return err
		}
		names[k] = i.Name
	}
	if err := s.Share(); err != nil {
		return err
	}
	c.show(s, names)
	c.next(s, owners, before)
	return nil
}

// resolve returns whose certificate is to be made, and for which addresses: what the command
// line leaves out is as in the previous certificate.
func (c *certsCall) resolve(s *certstore.Store, h holder) (i secure.Identity, hosts []string, err error) {
	i = secure.Identity{Cluster: c.cluster, Name: h.name}
	if cluster := s.Cluster(); cluster != "" && c.cluster != "" && cluster != c.cluster {
		return i, nil, cli.Usagef("%s is for the cluster %s; use another --dir for the cluster %s", c.dir, cluster, c.cluster)
	} else if cluster != "" {
		i.Cluster = cluster
	} else if c.cluster == "" {
		i.Cluster = defaultCluster
	}
	if !secure.GoodName(i.Cluster) {
		return i, nil, cli.Usagef("--cluster is %q; take letters, digits, dots, hyphens and underscores", c.cluster)
	}
	previous := s.Latest(h.name)
	switch {
	case previous != nil:
		i.Role, hosts = previous.Owner.Role, secure.Hosts(previous.Cert)
	case c.role != "":
		i.Role, _ = secure.ParseRole(c.role) // checked
	case len(h.hosts) > 0:
		i.Role = secure.Member
	default:
		return i, nil, cli.Usagef("%s is new: give its address if it is a server (%s=10.0.0.4), or its role if it is a client (--role writer)", h.name, h.name)
	}
	switch {
	case c.role != "" && c.role != i.Role.String():
		return i, nil, cli.Usagef("%s has the role %s; take another name for the role %s, or revoke this one first: veche certs --revoke %s", h.name, i.Role, c.role, h.name)
	case len(h.hosts) > 0 && i.Role != secure.Member:
		return i, nil, cli.Usagef("%s has the role %s, and only servers have addresses; leave the address out", h.name, i.Role)
	case len(h.hosts) > 0:
		hosts = h.hosts
	}
	if i.Role == secure.Member {
		for _, local := range secure.LocalHosts { // for clients on its machine
			if !slices.Contains(hosts, local) {
				hosts = append(hosts, local)
			}
		}
	}
	return i, hosts, nil
}

// makeTokens prints a token for each name. Only their hashes are kept.
func (c *certsCall) makeTokens(s *certstore.Store, wanted []holder) error {
	for _, h := range wanted {
		role := c.role
		for _, t := range s.TokenOwners() {
			if t.Name == h.name && role == "" {
				role = t.Role.String()
			}
		}
		r, err := secure.ParseRole(role)
		if err != nil || r == secure.Member || len(h.hosts) > 0 {
			return cli.Usagef("say what %s may do: veche certs --role reader --token %s; the roles are reader, writer and operator", h.name, h.name)
		}
		secret, line := secure.NewToken(r, h.name)
		s.DropTokens(h.name)
		s.Tokens = append(s.Tokens, line...)
		if err := s.Share(); err != nil {
			return err
		}
		fmt.Fprintln(c.out, secret)
		fmt.Fprintf(c.errs, "This is the token of %s %s. It is not shown again.\n", r, h.name)
	}
	fmt.Fprintln(c.errs, "It takes effect a few seconds after these files reach the servers:")
	c.copies(c.errs, s)
	return nil
}

// end revokes all that has the names.
func (c *certsCall) end(s *certstore.Store, wanted []holder) error {
	for _, h := range wanted {
		if s.Latest(h.name) == nil && !slices.ContainsFunc(s.TokenOwners(), func(i secure.Identity) bool { return i.Name == h.name }) {
			return cli.Usagef("%s has no certificate or token of this authority; veche certs lists those who have one", h.name)
		}
	}
	for _, h := range wanted {
		if err := s.Revoke(h.name); err != nil {
			return err
		}
		fmt.Fprintf(c.out, "%s is revoked.\n", h.name)
	}
	fmt.Fprintln(c.out, "The servers refuse it a few seconds after these files reach them:")
	c.copies(c.out, s)
	return nil
}

// show prints a table of some names.
func (c *certsCall) show(s *certstore.Store, names []string) {
	t := cli.Table{Header: []string{"NAME", "ROLE", "KEYS", "EXPIRES", "ADDRESSES"}, Colour: cli.WantsColour(c.out)}
	for _, name := range names {
		if l := s.Latest(name); l != nil {
			t.Rows = append(t.Rows, []cli.Cell{{Text: name}, {Text: l.Owner.Role.String()}, {Text: filepath.Join(c.dir, name)},
				{Text: l.Cert.NotAfter.Format(time.DateOnly)}, {Text: strings.Join(secure.Hosts(l.Cert), " ")}})
		}
		for _, i := range s.TokenOwners() {
			if i.Name == name {
				t.Rows = append(t.Rows, []cli.Cell{{Text: name}, {Text: i.Role.String()}, {Text: "a token"}, {Text: "never"}, {}})
			}
		}
	}
	fmt.Fprint(c.out, t.String())
}

// next prints what to do with new certificates. before are the servers that had one already.
func (c *certsCall) next(s *certstore.Store, owners []secure.Identity, before []*certstore.Cert) {
	var servers, clients, added []string
	for _, i := range owners {
		if i.Role != secure.Member {
			clients = append(clients, i.Name)
			continue
		}
		servers = append(servers, i.Name)
		if !slices.ContainsFunc(before, func(b *certstore.Cert) bool { return b.Owner == i }) {
			added = append(added, i.Name)
		}
	}
	if len(servers) > 0 {
		fmt.Fprintln(c.out, "\nCopy each directory to its server; a running server needs no restart:")
	}
	for _, name := range servers {
		fmt.Fprintf(c.out, "  scp -r %s %s:\n", cli.Word(filepath.Join(c.dir, name)), machineOf(s.Latest(name)))
	}
	switch {
	case len(added) == 0:
	case len(before) > 0:
		fmt.Fprintf(c.out, "\nHave it join the others there:\n  veche serve --tls %s --join %s\n", added[0], addresses(before, "", "2379"))
	case len(added) == 1:
		fmt.Fprintf(c.out, "\nFound the cluster there:\n  veche found --tls %s\n", added[0])
	default:
		fmt.Fprintf(c.out, "\nStart each there, with its own name after --tls:\n  veche serve --tls %s --initial-cluster %s\n", added[0], addresses(s.Servers(), "=", "2380"))
		fmt.Fprintf(c.out, "\nOr, to elect one master for a command, start this on each, again with its own name:\n"+
			"  veche elect job --tls %s --data-dir ~/job.veche --peers %s -- COMMAND\n",
			added[0], addresses(s.Servers(), "=", "7000"))
	}
	for _, name := range clients {
		dir, do := filepath.Join(c.dir, name), "put greeting hello"
		if s.Latest(name).Owner.Role == secure.Reader {
			do = "get greeting"
		}
		fmt.Fprintf(c.out, "\nUse the keys of %s:\n  etcdctl --cacert %s/ca.crt --cert %s/tls.crt --key %s/tls.key \\\n    --endpoints %s %s\n",
			s.Latest(name).Owner, dir, dir, dir, addresses(s.Servers(), "", "2379"), do)
	}
}

// addresses returns a list of servers for a flag, with their names before equals unless that
// is empty.
func addresses(servers []*certstore.Cert, equals, port string) string {
	var all []string
	for _, l := range servers {
		a := net.JoinHostPort(secure.Hosts(l.Cert)[0], port)
		if equals != "" {
			a = l.Owner.Name + equals + a
		}
		all = append(all, a)
	}
	return strings.Join(all, ",")
}

// copies prints how the servers get files that they have already.
func (c *certsCall) copies(w io.Writer, s *certstore.Store) {
	for _, i := range s.Servers() {
		name := i.Owner.Name
		fmt.Fprintf(w, "  scp %s/* %s:%s/\n", cli.Word(filepath.Join(c.dir, name)), machineOf(i), name)
	}
}

// machineOf returns the first address of a server as scp takes it.
func machineOf(i *certstore.Cert) string {
	host := secure.Hosts(i.Cert)[0]
	if strings.Contains(host, ":") {
		return "[" + host + "]"
	}
	return host
}
