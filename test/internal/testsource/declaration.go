package testsource

import (
	"cmp"
	"go/ast"
	"slices"
	"strconv"
)

// A declaration is one at the top of a file. Its names have the form DIRECTORY.NAME, or .NAME for a method.
type declaration struct {
	names    []string // that it declares
	receiver string   // the type of a method
	text     string
	uses     []string // names
	strings  []string // literals
}

// A scope is what the identifiers of a file refer to.
type scope struct {
	dir     string
	imports map[string]string // the directories of the test bed, by the names of their packages
}

// describe returns what a declaration declares and uses.
func (in scope) describe(node ast.Decl, text string) *declaration {
	d := &declaration{text: text}
	switch node := node.(type) {
	case *ast.FuncDecl:
		d.names = []string{in.name(node.Name)}
		if node.Recv != nil {
			d.names, d.receiver = []string{"." + node.Name.Name}, in.typeName(node.Recv.List[0].Type)
		}
	case *ast.GenDecl:
		for _, spec := range node.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				d.names = append(d.names, in.name(spec.Name))
			case *ast.ValueSpec:
				for _, id := range spec.Names {
					d.names = append(d.names, in.name(id))
				}
			}
		}
	}
	in.noteUses(d, node)
	d.uses = slices.Compact(slices.Sorted(slices.Values(d.uses)))
	return d
}

func (in scope) noteUses(d *declaration, top ast.Node) {
	ast.Inspect(top, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			d.uses = append(d.uses, "."+n.Sel.Name)
			if id, ok := n.X.(*ast.Ident); ok { // a package of the test bed, or the one that an external test imports
				d.uses = append(d.uses, cmp.Or(in.imports[id.Name], in.dir)+"."+n.Sel.Name)
			}
			in.noteUses(d, n.X)
			return false
		case *ast.Ident:
			d.uses = append(d.uses, in.name(n))
		case *ast.BasicLit:
			if s, err := strconv.Unquote(n.Value); err == nil {
				d.strings = append(d.strings, s)
			}
		}
		return true
	})
}

func (in scope) name(id *ast.Ident) string { return in.dir + "." + id.Name }

// typeName returns the name of a receiver's type, which may be a pointer or have parameters.
func (in scope) typeName(receiver ast.Expr) string {
	for n := range ast.Preorder(receiver) {
		if id, ok := n.(*ast.Ident); ok {
			return in.name(id)
		}
	}
	return ""
}
