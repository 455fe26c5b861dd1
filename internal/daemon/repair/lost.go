package repair

import (
	"fmt"
	"path/filepath"
	"strings"

	"veche/internal/daemon/datadir"
	"veche/internal/state/store"
	"veche/internal/state/values/engine"
)

const lostAdvice = "Their keys are kept, and only requests that need such a value fail. Some of them may be old versions.\n" +
	"Put or delete the keys that veche get cannot read, and then compact the history.\n"

// LostText lists the values that a backup lacks, or is empty if there are none.
func LostText(lost []store.ValueID) string {
	if len(lost) == 0 {
		return ""
	}
	return "These values are left out, since they were damaged on every member:\n" + listValues(lost, len(lost)) +
		lostAdvice
}

// NoValuesAdvice returns what to do about a values.ErrNoValues in a data directory.
func NoValuesAdvice(dir string) string {
	folder := filepath.Join(dir, datadir.ValuesName)
	return fmt.Sprintf("If the folder %s was left out of a copy, put it back. If it is lost, create it with an empty file named %s in it, and try again. "+
		"The server then fetches the values from the other members. Those that no member has are lost, and all other keys are kept", folder, engine.DamagedMark)
}

// listValues returns a line for each value, and one for the number of those that are not given.
func listValues(ids []store.ValueID, all int) string {
	var text strings.Builder
	for _, id := range ids {
		fmt.Fprintf(&text, "  %s\n", id)
	}
	if all > len(ids) {
		fmt.Fprintf(&text, "  and %d more\n", all-len(ids))
	}
	return text.String()
}
