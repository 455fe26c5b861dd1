package sim

import (
	"errors"
	"strings"
)

// A Story is a golden scenario in plain text: a title, prose with indented
// commands between, a line of three dashes, and what happened:
//
//	# The leader crashes
//
//	Five servers start. The one that leads is killed.
//
//	    nodes 5
//	    start
//	    run until leader
//
//	---
//	what happened
type Story struct {
	Title string
	Lines []Line
	Head  string // everything up to and including the line of dashes
	Told  string // what happened, according to the file
}

// Line is one paragraph of prose, or one command.
type Line struct {
	Number  int    // in the file, from 1
	Prose   string // empty for a command
	Command string
}

// StoryError is an error in a line of a story.
type StoryError struct {
	Line int
	What string
}

// Error returns the line and what is wrong with it.
func (e *StoryError) Error() string { return "line " + num(uint64(e.Line)) + ": " + e.What }

const dashes = "---"

// asWritten returns a text without what editors add: a byte order mark, carriage returns, and spaces
// at the ends of lines. Its last line ends like the others.
func asWritten(text string) string {
	var b strings.Builder
	for line := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		b.WriteString(strings.TrimRight(line, " \t\r\n") + "\n")
	}
	return b.String()
}

// ParseStory parses a story. It fails if there is no title, no command or no line of
// dashes.
func ParseStory(text string) (*Story, error) {
	s := &Story{}
	head, told, found := strings.Cut(asWritten(text), "\n"+dashes+"\n")
	if !found {
		return nil, errors.New("the story has no line of three dashes, with what happened behind it")
	}
	s.Head, s.Told = head+"\n"+dashes+"\n", told
	prose := 0 // the line at which the paragraph began
	for i, text := range strings.Split(head, "\n") {
		number := i + 1
		switch command, indented := strings.CutPrefix(text, "    "); {
		case s.Title == "" && strings.HasPrefix(text, "# "):
			s.Title = strings.TrimSpace(text[2:])
		case s.Title == "":
			return nil, &StoryError{number, "the story must begin with a title: # and some words"}
		case strings.TrimSpace(text) == "":
			prose = 0
		case indented:
			prose = 0
			s.Lines = append(s.Lines, Line{Number: number, Command: strings.TrimSpace(command)})
		case text[0] == ' ' || text[0] == '\t':
			return nil, &StoryError{number, "a command is indented by four spaces, prose by none"}
		case prose > 0:
			s.Lines[len(s.Lines)-1].Prose += "\n" + text
		default:
			prose = number
			s.Lines = append(s.Lines, Line{Number: number, Prose: text})
		}
	}
	for _, l := range s.Lines {
		if l.Command != "" {
			return s, nil
		}
	}
	return nil, errors.New("the story has no command")
}
