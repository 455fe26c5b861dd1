package process

import (
	"bytes"
	"io"
	"os"
	"slices"
	"syscall"
	"time"
)

// A watchdog cannot ask its dead steward which terms it has just ended. So the steward leaves a line for each term
// in a file that they share, at the place of the term's mark, and the watchdog prints those after its sweep.

const (
	// noteBytes is the room for one line.
	noteBytes = 1024
	// printMax is how long a watchdog waits for a standard error that nobody reads.
	printMax = time.Second
	// The files of a watchdog that follow its program.
	notesFile, stderrFile = 4, 5
)

// Note sets the line that is printed if this process dies while the processes with a mark may run. "" removes it.
func (w *Watchdog) Note(mark Mark, line string) {
	var note [noteBytes]byte
	copy(note[:], line)
	_, _ = w.notes.WriteAt(note[:], int64(mark-w.enclosure.Mark)*noteBytes) // the kill does not depend on it
}

// printNotes prints the lines that the steward has left, unless its other watchdog has taken them.
func printNotes() {
	time.AfterFunc(printMax, func() { os.Exit(0) })
	notes := os.NewFile(notesFile, "notes")
	if syscall.FcntlFlock(notesFile, syscall.F_SETLKW, &syscall.Flock_t{Type: syscall.F_WRLCK}) != nil {
		return
	}
	all, _ := io.ReadAll(io.NewSectionReader(notes, 0, termsMax*noteBytes)) // what it has read is printed
	_ = notes.Truncate(0)
	stderr := os.NewFile(stderrFile, "stderr")
	for note := range slices.Chunk(all, noteBytes) {
		if line := bytes.TrimRight(note, "\x00"); len(line) > 0 {
			_, _ = stderr.Write(append(line, '\n')) // nobody else could be told
		}
	}
}
