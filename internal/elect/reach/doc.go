// Package reach lets an operator's command find a cluster by the setting that its candidates have: a witness,
// a list of voters, or Erlang's nodes. It also says why such candidates have no cluster.
//
// It never writes to a witness, and no error of it contains a password, a cookie or a secret.
//
// Start reading with setting.go.
package reach
