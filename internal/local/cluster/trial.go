package cluster

import "context"

// Trial is a cluster, a client that writes to it all the time, and a referee.
type Trial struct {
	Cluster *Cluster
	Clients *Clients
	Writer  *Writer
	Referee *Referee
}

// NewTrial prepares a cluster and the client, whose keys begin with prefix. Nothing runs
// yet. The caller must close the trial.
func NewTrial(ctx context.Context, opts Options, prefix string) (*Trial, error) {
	c, err := New(opts)
	if err != nil {
		return nil, err
	}
	cl, err := Dial(c.Context(ctx), c.Endpoints())
	if err != nil {
		c.Close()
		return nil, err
	}
	all := make([]int, opts.Nodes)
	for i := range all {
		all[i] = i
	}
	return &Trial{Cluster: c, Clients: cl, Writer: NewWriter(cl, prefix, all), Referee: NewReferee(c)}, nil
}

// Close ends the client, if it runs, and then the cluster.
func (t *Trial) Close() {
	t.Writer.Stop()
	t.Clients.Close()
	t.Cluster.Close()
}
