package compat

import (
	"cmp"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"veche/internal/daemon/repair"
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/restored"
	"veche/internal/rules/founding/roster"
	"veche/internal/rules/sharing"
	"veche/internal/service/api"
)

// messages are the types that programs send each other, or store, as JSON.
var messages = map[string]any{
	"candidate": diskless.Status{}, "roster": roster.Roster{}, "sharing": sharing.Report{},
	"notice": restored.Report{}, "restored": repair.Restored{}, "status": api.StatusReport{}, "backup": api.BackupHead{},
}

// Goal: a field that is renamed in Go keeps its name in JSON, since another release would drop it in silence.
// Method: testdata/messages.txt has each name that a release has sent. Lines may be added to it, and none changed.
func TestMessages_KeepTheirNames(t *testing.T) {
	var today []string
	for name, value := range messages {
		today = append(today, jsonNames(name, reflect.TypeOf(value))...)
	}
	slices.Sort(today)
	pinned := strings.Fields(text(t, os.DirFS("testdata"), "messages.txt"))
	for _, name := range pinned {
		if !slices.Contains(today, name) {
			t.Errorf("%s is no longer sent or read; give its field that name in a tag", name)
		}
	}
	for _, name := range today {
		if !slices.Contains(pinned, name) {
			t.Errorf("%s is new; add it to testdata/messages.txt", name)
		}
	}
}

// jsonNames returns the paths of all values in the JSON of a type.
func jsonNames(path string, of reflect.Type) (names []string) {
	switch of.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return jsonNames(path, of.Elem())
	case reflect.Struct:
	default:
		return []string{path}
	}
	for field := range of.Fields() {
		switch tag, _, _ := strings.Cut(field.Tag.Get("json"), ","); {
		case field.Anonymous && tag == "":
			names = append(names, jsonNames(path, field.Type)...)
		case field.IsExported() && tag != "-":
			names = append(names, jsonNames(path+"."+cmp.Or(tag, field.Name), field.Type)...)
		}
	}
	return names
}
