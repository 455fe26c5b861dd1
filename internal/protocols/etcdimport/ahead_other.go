//go:build !linux

package etcdimport

import bolt "go.etcd.io/bbolt"

func readAhead(*bolt.DB, int64) {}
