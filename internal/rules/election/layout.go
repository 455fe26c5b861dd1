package election

import (
	"errors"
	"strconv"
	"strings"
)

// Key returns the key of the candidate with a lease, in the layout of etcd's elections and locks.
func Key(name string, lease int64) string { return name + "/" + strconv.FormatInt(lease, 16) }

// KeysOf returns the range of the keys that the candidate with a lease has with any rank.
func KeysOf(name string, lease int64) (start, end string) {
	key := Key(name, lease)
	return key, key + "-" // a rank begins with a comma, which is the byte before
}

// Range returns the range of keys that contains the queue of an election, and those of all
// elections below it.
func Range(name string) (start, end string) { return name + "/", name + "0" }

// InQueue reports whether a key with a lease is a candidate of an election. Keys without a lease
// are data, and keys with a further slash belong to another election.
func InQueue(name, key string, lease int64) bool {
	last, ok := strings.CutPrefix(key, name+"/")
	return ok && lease != 0 && !strings.Contains(last, "/")
}

// NameOf returns the election of which a key is a candidate by Key, with any rank, or false if it is another key.
func NameOf(key string, lease int64) (string, bool) {
	name, ok := strings.CutSuffix(key, Key("", lease)+RankOf(key).suffix())
	return name, ok && lease != 0
}

// Check returns an error unless a name and a candidate's value are within their limits.
func Check(name, value string) error {
	switch {
	case name == "":
		return errors.New("the name of an election is empty")
	case len(name) > NameMax:
		return errors.New("the name of an election has " + strconv.Itoa(len(name)) + " bytes; the limit is " + strconv.Itoa(NameMax))
	case len(value) > ValueMax:
		return errors.New("the value of a candidate has " + strconv.Itoa(len(value)) + " bytes; the limit is " + strconv.Itoa(ValueMax))
	}
	return nil
}
