package termhistory

import (
	"strconv"
	"strings"

	"veche/internal/state/store"
)

// Prefix begins the key of each record, which goes on with the election, a slash and the token.
// The value has these fields between tabs: Since, Until, Ended, TTL, Lease, Reason, Detail and Master.
// Until has a plus sign if the term is Dated. All releases read such a number.
const Prefix = "/veche/terms/"

const (
	prefixEnd   = "/veche/terms0"
	tokenDigits = 20
)

func keyOf(election string, token int64) []byte {
	digits := strconv.FormatInt(token, 10)
	return []byte(Prefix + election + "/" + strings.Repeat("0", tokenDigits-len(digits)) + digits)
}

func parseKey(key []byte) (election string, token int64, ok bool) {
	slash := len(key) - tokenDigits - 1
	if slash < len(Prefix) || key[slash] != '/' || string(key[:len(Prefix)]) != Prefix {
		return "", 0, false
	}
	token, err := strconv.ParseInt(string(key[slash+1:]), 10, 64)
	return string(key[len(Prefix):slash]), token, err == nil && token > 0
}

// Record returns the key and the value that hold a term.
func (t Term) Record() (key, value []byte) {
	value = append(strconv.AppendInt(value, t.Since, 10), '\t')
	if t.Dated {
		value = append(value, '+')
	}
	for _, n := range []int64{t.Until, t.Ended, t.TTL} {
		value = append(strconv.AppendInt(value, n, 10), '\t')
	}
	value = strconv.AppendInt(value, t.Lease, 16)
	return keyOf(t.Election, t.Token), append(value, "\t"+string(t.Reason)+"\t"+t.Detail+"\t"+t.Master...)
}

// ParseRecord is the reverse of Term.Record. Any other key below Prefix is left alone.
func ParseRecord(key, value []byte) (t Term, ok bool) {
	fields := strings.SplitN(string(value), "\t", 8)
	if t.Election, t.Token, ok = parseKey(key); !ok || len(fields) != 8 {
		return Term{}, false
	}
	number := func(field, base int) int64 {
		n, err := strconv.ParseInt(fields[field], base, 64)
		ok = ok && err == nil
		return n
	}
	t.Since, t.Until, t.Ended, t.TTL = number(0, 10), number(1, 10), number(2, 10), number(3, 10)
	t.Lease, t.Reason, t.Detail, t.Master = number(4, 16), Reason(fields[5]), fields[6], fields[7]
	t.Dated = strings.HasPrefix(fields[1], "+")
	return t, ok
}

// recordOf is ParseRecord for a version in a store. A record is too short to be on disk.
func recordOf(kv *store.KeyValue) (Term, bool) {
	value, loaded := kv.Value()
	if !loaded {
		return Term{}, false
	}
	return ParseRecord(kv.Key, value)
}

// Records returns how many keys of a store belong to the history.
func Records(s *store.Store) int { return count(s, Prefix, prefixEnd) }

func count(s *store.Store, start, end string) int {
	res, _ := s.Range(&store.Range{Key: []byte(start), End: []byte(end), CountOnly: true}) // the present can be read
	return int(res.Count)
}

// scan calls each with the present keys of a range.
func scan(s *store.Store, start, end []byte, each func(*store.KeyValue)) {
	_ = s.Scan(start, end, s.Revision(), func(kv *store.KeyValue) bool { each(kv); return true }) // as above
}

func stored(s *store.Store, election string, token int64) (t Term, ok bool) {
	scan(s, keyOf(election, token), nil, func(kv *store.KeyValue) { t, ok = recordOf(kv) })
	return t, ok
}
