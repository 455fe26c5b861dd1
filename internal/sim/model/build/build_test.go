//go:build system

package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"veche/internal/dev/testenv"
	"veche/internal/sim"
	"veche/internal/sim/model"
	"veche/internal/sim/model/scenes"
)

// Goal: both models load fast. Method: build them, and weigh what is sent.
func TestBuild_WithinItsSize(t *testing.T) {
	for _, m := range models {
		b, err := finished()
		if m.tags != "" {
			b, err = build("veche/internal/sim/model/wasm", m.tags)
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("%s.wasm.gz: %d bytes of at most %d", m.name, len(b.gz), sizeMax)
		if len(b.gz) > sizeMax {
			t.Errorf("%s.wasm.gz weighs %d bytes, more than %d", m.name, len(b.gz), sizeMax)
		}
	}
}

// Goal: nothing heavy comes in unseen. Method: ask the go command what the model
// links for WebAssembly.
func TestBuild_LinksNothingHeavy(t *testing.T) {
	out, err := goCommand("list", "-deps", "veche/internal/sim/model/wasm")
	if err != nil {
		t.Fatal(err)
	}
	deps := strings.Fields(string(out))
	if len(deps) < 20 {
		t.Fatalf("go list gave only %q", deps)
	}
	for _, d := range deps {
		top, _, _ := strings.Cut(d, "/")
		switch {
		case top == "fmt", top == "log", top == "net", top == "os", top == "time", top == "syscall", top == "context", top == "crypto",
			d == "io/fs", d == "encoding/json", d == "math/rand", d == "math/rand/v2", d == "internal/godebug", d == "regexp":
			t.Errorf("the model links %s", d)
		}
	}
}

// Goal: every scene plays in the browser as it does here, however often memory is
// tidied up there. Method: 20 s of every scene, natively and in the finished
// WebAssembly with a collection at every opportunity: the same hash.
func TestBuild_EveryScene(t *testing.T) {
	gogc := "1"
	if sim.LabBuild {
		gogc = "50" // only the native side differs from the ordinary run
	}
	b := compiled(t, gogc)()
	played, want := 0, 40
	if testing.Short() {
		want = 10
	}
	for i, scene := range scenes.All() {
		if len(scene.Without) > 0 || testing.Short() && i%4 != 0 {
			continue // those without a rule need the lab
		}
		s, err := model.Begin(scenes.All(), "scene "+scene.ID)
		if err != nil {
			t.Errorf("%s: %v", scene.ID, err)
			continue
		}
		if why := b.say("begin", "scene "+scene.ID); why != "" {
			t.Errorf("%s: %s", scene.ID, why)
			continue
		}
		for beat := true; beat; {
			f := s.Run(20000*ms, 1<<31)
			if got := b.run(20000*ms, 1<<31); got != uint64(f) {
				t.Errorf("%s: run gives %d in WebAssembly, %d natively", scene.ID, got, f)
			}
			beat = f&model.AtBeat != 0
		}
		if got, want := b.hash(), s.Hash(); got != want {
			t.Errorf("%s: hash %x in WebAssembly, %x natively", scene.ID, got, want)
		}
		played++
	}
	if played < want {
		t.Errorf("only %d scenes were played", played)
	}
}

// Goal: the copy of the page follows its source. Method: change, remove and add a file between two copies.
func TestCopyPage_FollowsItsSource(t *testing.T) {
	out, old, changed := t.TempDir(), &fstest.MapFile{Data: []byte("old")}, &fstest.MapFile{Data: []byte("new")}
	testenv.Check(t, copyPage(out, fstest.MapFS{"a.js": old, "text/gone.json": old, ".hidden": old}))
	testenv.Check(t, copyPage(out, fstest.MapFS{"a.js": changed, "scenes/added.json": changed}))
	var got string
	testenv.Check(t, eachFile(os.DirFS(out), func(name string) error {
		b, err := os.ReadFile(out + "/" + name)
		got += name + "=" + string(b) + " "
		return err
	}))
	if got != "a.js=new scenes/added.json=new " {
		t.Errorf("the copy has %s", got)
	}
}

// Goal: a damaged file is refused, and not sent. Method: a module with one variable
// and one export, whole and cut at every byte.
func TestExportGlobals_RefusesDamage(t *testing.T) {
	const global, export = "\x06\x06\x01\x7f\x01\x41\x00\x0b", "\x07\x05\x01\x01m\x02\x00"
	wasm := []byte("\x00asm\x01\x00\x00\x00" + global + export)
	got, err := exportGlobals(wasm)
	if want := "\x00asm\x01\x00\x00\x00" + global + "\x07\x0a\x02\x01m\x02\x00\x02g0\x03\x00"; err != nil || string(got) != want {
		t.Errorf("it becomes %q: %v", got, err)
	}
	for n := range len(wasm) {
		if n == len(wasm)-len(export) {
			continue // a whole module without exports
		}
		if _, err := exportGlobals(wasm[:n]); err == nil {
			t.Errorf("a file of %d bytes is taken for whole when %d are there", len(wasm), n)
		}
	}
}
