//go:build mutants

package mutants

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"slices"
	"strings"
)

// switchVariable is the environment variable that turns on one mutant of a shared program.
const switchVariable = "PLANTED_MUTANT"

// source is a parsed Go file.
type source struct {
	text string
	file *ast.File
}

func parseSource(name, text string) (source, error) {
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
	return source{text, file}, err
}

// between returns a part of the text. Positions count from 1.
func (s source) between(from, to token.Pos) string { return s.text[from-1 : to-1] }

func (s source) of(n ast.Node) string { return s.between(n.Pos(), n.End()) }

// declarations returns the functions that have a body, and the text of everything that is neither
// such a body nor an import.
func (s source) declarations() (functions []*ast.FuncDecl, rest []string) {
	for _, d := range s.file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && f.Body != nil {
			functions, rest = append(functions, f), append(rest, s.between(f.Pos(), f.Body.Pos()))
		} else if g, ok := d.(*ast.GenDecl); !ok || g.Tok != token.IMPORT {
			rest = append(rest, s.of(d))
		}
	}
	return functions, rest
}

// insertion is text to add to a file, before a position.
type insertion struct {
	at   token.Pos
	text string
}

// switches puts many mutants into one program, so that it is compiled and linked once for all.
// A function that a mutant changes gets a changed copy, and calls it if that mutant is on:
//
//	func vote(id ID) bool { if plantedMutant == "vote_twice" { return vote_vote_twice(id) }; …
type switches struct {
	sources    map[string]source // by path
	insertions map[string][]insertion
}

// add adds a mutant, given the text of its files before and after the patch. It reports false, and
// adds nothing, if the mutant changes more than imports and the bodies of functions.
func (s *switches) add(mutant string, before, after map[string]string) bool {
	sources, insertions := map[string]source{}, map[string][]insertion{}
	for name := range after {
		old, oldErr := parseSource(name, before[name])
		changed, err := parseSource(name, after[name])
		if oldErr != nil || err != nil {
			return false // the compiler will say why
		}
		list, ok := switchFile(mutant, old, changed)
		if !ok {
			return false
		}
		sources[name], insertions[name] = old, list
	}
	for name, list := range insertions {
		s.sources[name] = sources[name]
		for _, in := range list {
			if !slices.Contains(s.insertions[name], in) { // two mutants may need the same import
				s.insertions[name] = append(s.insertions[name], in)
			}
		}
	}
	return true
}

// switchFile returns what makes old behave like changed while the mutant is on. It keeps the numbers
// of the old lines, and the compiler's messages about a copy name the patch.
func switchFile(mutant string, old, changed source) (list []insertion, ok bool) {
	oldFunctions, oldRest := old.declarations()
	functions, rest := changed.declarations()
	if !slices.Equal(oldRest, rest) {
		return nil, false
	}
	for _, spec := range changed.file.Imports {
		if !slices.ContainsFunc(old.file.Imports, func(o *ast.ImportSpec) bool { return old.of(o) == changed.of(spec) }) {
			list = append(list, insertion{old.file.Name.End(), "; import " + changed.of(spec)})
		}
	}
	for k, f := range functions {
		body := oldFunctions[k].Body
		if old.of(body) == changed.of(f.Body) {
			continue
		}
		name := f.Name.Name + "_" + mutant
		call, ok := forward(f, name)
		if !ok || strings.Contains(changed.of(f.Body), "recover()") { // recover depends on its caller
			return nil, false
		}
		list = append(list,
			insertion{body.Lbrace + 1, fmt.Sprintf(" if plantedMutant == %q { %s };", mutant, call)},
			insertion{old.file.FileEnd, fmt.Sprintf("\n//line %s.patch:1\n%s%s%s\n",
				mutant, changed.between(f.Pos(), f.Name.Pos()), name, changed.between(f.Name.End(), f.End()))})
	}
	return list, true
}

// forward returns statements that pass the arguments of f to the function or method called name, and
// return its results. It reports false if f has type parameters, or an argument without a name.
func forward(f *ast.FuncDecl, name string) (statements string, ok bool) {
	fields := f.Type.Params.List
	if f.Recv != nil {
		fields = slices.Concat(f.Recv.List, fields)
	}
	var args []string
	for _, field := range fields {
		if len(field.Names) == 0 {
			return "", false
		}
		for _, n := range field.Names {
			args = append(args, n.Name)
		}
		if _, variadic := field.Type.(*ast.Ellipsis); variadic {
			args[len(args)-1] += "..."
		}
	}
	if f.Type.TypeParams != nil || slices.Contains(args, "_") || slices.Contains(args, "_...") {
		return "", false
	}
	if f.Recv != nil {
		name, args = args[0]+"."+name, args[1:]
	}
	call := name + "(" + strings.Join(args, ", ") + ")"
	if f.Type.Results == nil {
		return call + "; return", true
	}
	return "return " + call, true
}

// files returns the text of the files that differ from the tree, by path.
func (s *switches) files() map[string]string {
	files := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(s.sources)) {
		old, list := s.sources[name], s.insertions[name]
		slices.SortStableFunc(list, func(a, b insertion) int { return int(a.at - b.at) })
		var text strings.Builder
		from := old.file.FileStart
		for _, in := range list {
			text.WriteString(old.between(from, in.at) + in.text)
			from = in.at
		}
		files[name] = text.String() + old.between(from, old.file.FileEnd)
		files[path.Join(path.Dir(name), "planted_mutant.go")] = fmt.Sprintf(
			"package %s\n\nimport \"syscall\"\n\nvar plantedMutant, _ = syscall.Getenv(%q)\n", old.file.Name, switchVariable)
	}
	return files
}
