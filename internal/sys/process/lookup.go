package process

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"
)

// Lookup returns the path of a command. It also refuses a script whose interpreter is missing.
func Lookup(name string) (string, error) {
	path, err := exec.LookPath(name)
	if err != nil && !errors.Is(err, exec.ErrDot) {
		return "", fmt.Errorf("the command %q cannot be run: %w", name, cause(err))
	}
	first, _, _ := bytes.Cut(head(path), []byte("\n"))
	if line, script := strings.CutPrefix(string(first), "#!"); script {
		if words := strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || r == '\t' }); len(words) > 0 {
			if _, err := os.Stat(words[0]); err != nil {
				return "", fmt.Errorf("the interpreter %q of the command %q cannot be run: %w", words[0], name, cause(err))
			}
		}
	}
	return path, nil
}

// ExitCodeOf returns a shell's exit code for a command that cannot be run.
func ExitCodeOf(err error) int {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, exec.ErrNotFound) {
		return 127
	}
	return 126
}

// cause returns the innermost error, which does not repeat the name.
func cause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}

// head returns as much of a file as the kernel reads for #!, or nothing if it cannot be read.
func head(path string) []byte {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	b := make([]byte, 256)
	n, _ := f.Read(b)
	return b[:n]
}

func isText(path string) bool { return !bytes.Contains(head(path), []byte{0}) }
