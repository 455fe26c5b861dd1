package pgstore

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"veche/internal/elect/backend"
	"veche/internal/rules/election"
	"veche/internal/rules/table"
)

// text is a parameter of that type of SQL. A plain string is one of the type bytea.
type text string

// A statement is SQL with up to nine parameters.
type statement struct {
	sql    string
	params []any
}

func bind(sql string, params ...any) statement { return statement{sql, params} }

// String writes the parameters into the text, since the simple protocol has none. They consist of digits there, so no
// setting of the server can give them another meaning.
func (s statement) String() string {
	var b strings.Builder
	for sql := s.sql; ; {
		before, after, found := strings.Cut(sql, "$")
		if b.WriteString(before); !found {
			return b.String()
		}
		b.WriteString(literal(s.params[after[0]-'1']))
		sql = after[1:]
	}
}

// size returns about how many bytes the parameters have, before they are encoded.
func (s statement) size() (bytes int) {
	for _, param := range s.params {
		switch p := param.(type) {
		case string:
			bytes += len(p)
		case text:
			bytes += len(p)
		case []string:
			bytes += len(strings.Join(p, ""))
		default:
			bytes += 8
		}
	}
	return bytes
}

// literal returns a constant whose type and shape do not depend on its value. pg_stat_statements would otherwise keep
// an entry for each length of an array, and for small and large numbers.
func literal(param any) string {
	switch p := param.(type) {
	case int:
		return fmt.Sprintf("(%d)", p)
	case int64, table.Micros:
		return fmt.Sprintf("int8 '%d'", p)
	case string:
		return "decode('" + hex.EncodeToString([]byte(p)) + "', 'hex')"
	case text:
		return "convert_from(" + literal(string(p)) + ", 'UTF8')"
	case []int64:
		return "'{" + strings.ReplaceAll(strings.Trim(fmt.Sprint(p), "[]"), " ", ",") + "}'::int8[]"
	case []string:
		items := make([]string, len(p))
		for i, s := range p {
			items[i] = `\\\\x` + hex.EncodeToString([]byte(s)) // the string and the array each take half of the backslashes
		}
		return "E'{" + strings.Join(items, ",") + "}'::bytea[]"
	}
	panic(fmt.Sprintf("a parameter has the type %T", param))
}

// A row is one of a result. A null is 0, empty or false.
type row [][]byte

func (r row) number(column int) int64 {
	n, _ := strconv.ParseInt(string(r[column]), 10, 64) // the column is a bigint
	return n
}

func (r row) bytes(column int) string {
	b, _ := hex.AppendDecode(nil, r[column]) // the statement has encoded it
	return string(b)
}

func (r row) isTrue(column int) bool { return string(r[column]) == "t" }

// split returns the columns name and rest for the key of a value. The name of a long key ends with a hash.
func split(key string) (name, rest string) {
	if len(key) <= nameMax {
		return key, ""
	}
	sum := sha256.Sum256([]byte(key))
	return key[:nameMax] + string(sum[:]), key[nameMax:]
}

// An Entry is a candidate or a stored value.
type Entry struct {
	election.Candidate
	Subject  backend.Subject
	Revision int64 // of a value's latest put
}

// parseEntry reads the columns of entry, and the value after them.
func parseEntry(r row) Entry {
	name := r.bytes(1)
	e := Entry{Revision: r.number(5), Candidate: election.Candidate{
		Key: name[:min(len(name), nameMax)] + r.bytes(2), Value: r.bytes(7),
		Lease: r.number(3), Token: r.number(4), Version: r.number(6),
	}}
	if e.Subject.Name = e.Key; string(r[0]) == "key" {
		e.Subject = backend.Subject{Name: name, Queue: true}
	}
	return e
}
