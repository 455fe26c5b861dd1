package election

import (
	"bytes"
	"slices"
	"testing"
)

func FuzzLine_KeepsWords(f *testing.F) {
	f.Add("a b\n%20", "")
	f.Add("выборы/главный\r", "%")
	f.Fuzz(func(t *testing.T, a, b string) {
		line := AppendLine(nil, a, b)
		if words, err := Words(line); err != nil || !slices.Equal(words, []string{a, b}) || bytes.Count(line, []byte("\n")) != 1 {
			t.Errorf("%q has the words %q (%v)", line, words, err)
		}
	})
}

func TestWords_AsPeopleType(t *testing.T) {
	for line, want := range map[string][]string{
		" campaign  выборы %d0%b0 \r\n": {"campaign", "выборы", "а"},
		"put 1 100%\n":                  {"put", "1", "error"},
		"put %2\n":                      {"put", "error"},
		"put %zz\n":                     {"put", "error"},
	} {
		words, err := Words([]byte(line))
		if err != nil {
			words = append(words, "error")
		}
		if !slices.Equal(words, want) {
			t.Errorf("%q has the words %q, want %q", line, words, want)
		}
	}
}

func TestInQueue_OnlyLeasedKeysDirectlyBelowTheName(t *testing.T) {
	if !InQueue("a", Key("a", 26), 26) || InQueue("a", Key("a/b", 26), 26) || InQueue("a", "a/result", 0) || InQueue("a", Key("ab", 26), 26) {
		t.Error("wrong candidates of a")
	}
	if name, ok := NameOf("a/b/1a", 26); !ok || name != "a/b" {
		t.Errorf("the election of a/b/1a is %q (%v)", name, ok)
	}
}
