//go:build system

package explore

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Goal: Figure 8 is found. Method: build the exam with a core that commits an
// entry of an older term by counting, and let it judge from
// the two leaders on.
func TestExplore_FindsFigure8(t *testing.T) {
	const rule = "\tif t, _ := c.log.term(n); t != c.hard.Term {\n\t\treturn\n\t}\n"
	r := examine(t, "figure8-guided", "replication.go", rule, "")
	if !strings.Contains(r.Broken, "leader") && !strings.Contains(r.Broken, "state machine") {
		t.Fatalf("the exam finds %q after %d states", r.Broken, r.States)
	}
	t.Logf("scope %s, after %d states: %s\n%s", r.Scope, r.States, r.Broken, strings.Join(r.Trace, "\n"))
}

// Goal: the scopes for reads reach the rules of read_round.go. Method: build the exam with cores that each
// break one of them.
func TestExplore_FindsStaleReads(t *testing.T) {
	for _, fault := range []struct{ scope, rule, without string }{
		{"reads-joint", "id == c.cfg.Self || id == m.From })", "true })"},
		{"reads-apart", "c.answerReads() // a single", "c.answerRead(c.lead.reads[0], ReasonNone) // a single"},
		{"reads-new", "c.hard.Term && c.commit >= c.lead.firstOfTerm", "c.hard.Term"},
	} {
		r := examine(t, fault.scope, "read_round.go", fault.rule, fault.without)
		if !strings.Contains(r.Broken, "linearizability") {
			t.Errorf("in %s the exam finds %q after %d states", fault.scope, r.Broken, r.States)
		}
		t.Logf("%s, after %d states:\n%s", fault.scope, r.States, strings.Join(r.Trace, "\n"))
	}
}

// examine runs the exam on a core in one of whose files old text is replaced.
func examine(t *testing.T, scope, name, before, after string) Result {
	t.Helper()
	real, err := filepath.Abs(filepath.Join("..", "..", "..", "raft", name))
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(real)
	if err != nil {
		t.Fatal(err)
	}
	if strings.Count(string(text), before) != 1 {
		t.Fatalf("the rule does not stand in %s as this test knows it", name)
	}
	dir := t.TempDir()
	harmed, overlay, exam := filepath.Join(dir, name), filepath.Join(dir, "overlay.json"), filepath.Join(dir, "exam")
	list, err := json.Marshal(map[string]any{"Replace": map[string]string{real: harmed}})
	if err != nil {
		t.Fatal(err)
	}
	for file, b := range map[string][]byte{harmed: []byte(strings.Replace(string(text), before, after, 1)), overlay: list} {
		if err := os.WriteFile(file, b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-overlay", overlay, "-o", exam, "./exam").CombinedOutput(); err != nil {
		t.Fatalf("the exam does not build: %v\n%s", err, out)
	}
	out, err := exec.Command(exam, "2000000", scope).Output()
	if err != nil {
		t.Fatal(err)
	}
	var r Result
	if err := json.Unmarshal(out, &r); err != nil {
		t.Fatal(err)
	}
	return r
}
