// Package backend says what a steward needs from whatever holds its elections. Package etcdclient provides that with a
// cluster, and package pgstore with a table of PostgreSQL.
package backend
