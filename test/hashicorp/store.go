package main

import (
	"cmp"
	"database/sql"
	"encoding/binary"
	"errors"
	"io"

	bolt "go.etcd.io/bbolt"
	_ "modernc.org/sqlite"
)

// A store is a database with keys of 8 bytes. A command is a key and its value.
type store interface {
	// put stores commands and a position in one transaction.
	put(commands [][]byte, position uint64) error
	// snapshot captures all values.
	snapshot() func(io.Writer) error
}

const keyBytes = 8

// stores has the function that creates a store in a file, for each name.
var stores = map[string]func(path string) (store, error){"bbolt": createBolt, "SQLite": createSQLite}

// boltStore syncs each transaction, since a power cut could otherwise damage its file.
type boltStore struct{ db *bolt.DB }

var dataBucket, metaBucket = []byte("data"), []byte("meta")

func createBolt(path string) (store, error) {
	db, err := bolt.Open(path, 0o600, &bolt.Options{InitialMmapSize: 4 << 30}) // it cannot grow during a snapshot
	if err != nil {
		return nil, err
	}
	return boltStore{db}, db.Update(func(tx *bolt.Tx) error {
		_, err1 := tx.CreateBucket(dataBucket)
		_, err2 := tx.CreateBucket(metaBucket)
		return errors.Join(err1, err2)
	})
}

func (s boltStore) put(commands [][]byte, position uint64) error {
	return s.db.Update(func(tx *bolt.Tx) (err error) {
		data := tx.Bucket(dataBucket)
		for _, c := range commands {
			err = cmp.Or(err, data.Put(c[:keyBytes], c[keyBytes:]))
		}
		return cmp.Or(err, tx.Bucket(metaBucket).Put(metaBucket, binary.BigEndian.AppendUint64(nil, position)))
	})
}

func (s boltStore) snapshot() func(io.Writer) error {
	tx, err := s.db.Begin(false)
	return func(w io.Writer) error {
		if err != nil {
			return err
		}
		_, err := tx.WriteTo(w)
		return errors.Join(err, tx.Rollback())
	}
}

// sqliteStore syncs only at checkpoints. A power cut takes it back to an earlier transaction, which both libraries
// make up for from their logs.
type sqliteStore struct {
	db     *sql.DB
	insert *sql.Stmt
}

func createSQLite(path string) (store, error) {
	db, err := sql.Open("sqlite", path+"?_pragma=journal_mode(WAL)&_pragma=synchronous(NORMAL)")
	if err != nil {
		return nil, err
	}
	if _, err := db.Exec("CREATE TABLE data (key INTEGER PRIMARY KEY, value)"); err != nil {
		return nil, err
	}
	insert, err := db.Prepare("REPLACE INTO data VALUES (?, ?)")
	return sqliteStore{db, insert}, err
}

func (s sqliteStore) put(commands [][]byte, position uint64) error {
	tx, err := s.db.Begin()
	if err != nil {
		return err
	}
	insert := tx.Stmt(s.insert)
	_, err = insert.Exec(-1, binary.BigEndian.AppendUint64(nil, position))
	for k := 0; err == nil && k < len(commands); k++ {
		_, err = insert.Exec(int64(binary.BigEndian.Uint64(commands[k])), commands[k][keyBytes:])
	}
	if err != nil {
		return errors.Join(err, tx.Rollback())
	}
	return tx.Commit()
}

func (s sqliteStore) snapshot() func(io.Writer) error {
	rows, err := s.db.Query("SELECT value FROM data") // it reads the first row, which fixes what it sees
	return func(w io.Writer) error {
		if err != nil {
			return err
		}
		var value sql.RawBytes
		for err == nil && rows.Next() {
			if err = rows.Scan(&value); err == nil {
				_, err = w.Write(value)
			}
		}
		return errors.Join(err, rows.Err(), rows.Close())
	}
}
