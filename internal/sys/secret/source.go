package secret

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
)

// The variables that have the secrets, or the name of their file.
const (
	Variable     = "VECHE_SECRET"
	FileVariable = "VECHE_SECRET_FILE"
)

// A Source is where a program has its secrets from. The zero Source has none.
type Source struct {
	Setting string  // the flag or variable, for errors
	File    string  // empty for Variable
	text    *string // a pointer, so that printing a Source shows no secret
}

// FromVariables returns the source that the variables name, if any. An empty variable is like none if the
// other one is set. Otherwise it gives a source without a secret, so that a failed expansion does not turn TLS off.
func FromVariables() (Source, error) {
	text, hasText := os.LookupEnv(Variable)
	switch file, hasFile := os.LookupEnv(FileVariable); {
	case text != "" && file != "":
		return Source{}, fmt.Errorf("both %s and %s are set; unset one of them", Variable, FileVariable)
	case hasText && file == "":
		return Source{Setting: Variable, text: &text}, nil
	case hasFile:
		return Source{Setting: FileVariable, File: file}, nil
	}
	return Source{}, nil
}

// FromText returns a source with one secret.
func FromText(setting, text string) Source { return Source{Setting: setting, text: &text} }

// IsSet reports whether there is a source.
func (s Source) IsSet() bool { return s.Setting != "" }

// Secrets returns the secrets of the source, given what its file holds if it has one.
func (s Source) Secrets(file []byte) ([]string, error) {
	if s.text == nil {
		return Parse(file)
	}
	if info, err := os.Stat(*s.text); err == nil && info.Mode().IsRegular() {
		return nil, fmt.Errorf("it has the name of a file; put that into %s", FileVariable)
	}
	return Parse([]byte(*s.text))
}

// CheckFile returns an error if the source has a file that cannot be read again and again. The error does not
// repeat a name that is a secret, since the two settings are easily confused.
func (s Source) CheckFile() error {
	if s.text != nil {
		return nil
	}
	if s.File == "" {
		return errors.New("it names no file")
	}
	info, err := os.Stat(s.File)
	if err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is no regular file, so it cannot be read again; name a file, or put the secret into %s", s.File, Variable)
	}
	if err != nil && slices.ContainsFunc(strings.FieldsFunc(s.File, separates), looksLikeSecret) {
		return fmt.Errorf("there is no such file, and its name looks like a secret; name a file, or put the secret into %s", Variable)
	}
	return err
}

func looksLikeSecret(s string) bool { return check(s) == nil }

// TakeVariables removes the variables from this process, so that no child inherits them. It returns
// them for a second process of the same command.
func TakeVariables() (variables []string) {
	for _, name := range []string{Variable, FileVariable} {
		if value, ok := os.LookupEnv(name); ok {
			variables = append(variables, name+"="+value)
			_ = os.Unsetenv(name) // the name is valid
		}
	}
	return variables
}
