package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"veche/internal/daemon/cli"
)

// file returns the assignments in a YAML file. Keys without a value are left out, since etcd's
// sample file lists every key. ofEtcd is set for --config-file.
func (l *loader) file(name string, ofEtcd bool) ([]assignment, error) {
	raw, err := readBounded(name, maxConfigBytes)
	if err != nil {
		return nil, cli.Usagef("the configuration file %s cannot be read: %v", name, err)
	}
	root, err := onlyDocument(raw)
	if err != nil {
		return nil, cli.Usagef("the configuration file %s %v", name, err)
	}
	f := &fileReader{loader: l, name: name, ofEtcd: ofEtcd}
	if f.section(root, ""); root.Kind == 0 {
		l.c.warn("the configuration file is empty", "file", name)
	}
	return f.found, nil
}

// onlyDocument returns the mapping in a YAML text, which is empty if the text is.
func onlyDocument(raw []byte) (*yaml.Node, error) {
	const notYAML = "is not YAML of the form name: value"
	root := &yaml.Node{}
	for d := yaml.NewDecoder(bytes.NewReader(raw)); ; {
		var doc yaml.Node
		switch err := d.Decode(&doc); {
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			return nil, fmt.Errorf("%s: %s", notYAML, strings.ReplaceAll(err.Error(), "\n", " ")+invisibleCause(raw))
		}
		switch n := doc.Content[0]; {
		case n.ShortTag() == "!!null":
		case root.Kind != 0:
			return nil, fmt.Errorf("has a second document, from line %d on; remove the --- before it, or the document", n.Line)
		case n.Kind != yaml.MappingNode:
			return nil, fmt.Errorf("%s: see line %d", notYAML, n.Line)
		default:
			root = n
		}
	}
}

// invisibleCause returns a hint at the first character that looks like a space and is none for YAML, or "".
func invisibleCause(raw []byte) string {
	for k, line := range strings.Split(string(raw), "\n") {
		switch {
		case strings.HasPrefix(strings.TrimLeft(line, " "), "\t"):
			return fmt.Sprintf("; line %d is indented with a tab, and needs spaces", k+1)
		case strings.Contains(line, "\u00a0"):
			return fmt.Sprintf("; line %d has a no-break space", k+1)
		}
	}
	return ""
}

// A fileReader collects the assignments of one file.
type fileReader struct {
	*loader
	name   string
	ofEtcd bool
	found  []assignment
}

// section reads a mapping. path is the keys that lead to it, each with a dot after it.
func (f *fileReader) section(n *yaml.Node, path string) {
	for pair := range slices.Chunk(n.Content, 2) {
		word, node := strings.ToLower(trim(pair[0].Value)), pair[1]
		if node.Kind == yaml.AliasNode {
			node = node.Alias
		}
		key := path + word
		if _, nested := fileSections[key]; nested && node.Kind == yaml.MappingNode {
			f.section(node, key+".")
			continue
		}
		name, renamed := fileKeys[key]
		if !renamed {
			name = fileSections[strings.TrimSuffix(path, ".")] + word
		}
		a, known := f.resolve(name)
		a.source, a.inFile = fmt.Sprintf("%s in line %d of %s", key, pair[0].Line, f.name), true
		value, ok := flatten(node)
		switch {
		case ok && value == "" && a.name == "data-dir" && !f.ofEtcd: // as from a template whose variable was unset
			f.problem("the configuration file %s has an empty data-dir; name the directory, or remove the line to use NAME.veche in the working directory", f.name)
		case ok && value == "":
		case !known || a.name == "config" || a.name == "config-file":
			f.unknown(a, path, value)
		case !ok:
			f.problem("%s is neither a value nor a list", a.source)
		default:
			a.value = a.number(node, value)
			f.add(a)
		}
	}
}

// unknown handles a key that is no setting. etcd ignores such keys, so they are only logged for
// its file, unless they may be meant to restrict access.
func (f *fileReader) unknown(a assignment, path, value string) {
	if _, section := fileSections[a.name]; section {
		f.problem("%s must be a section, with its keys indented below it", a.source)
		return
	}
	near := nearest(a.name, append(f.names(), "client-transport-security", "peer-transport-security"))
	row, _ := etcdSettingOf(near)
	misspelled := edits(a.name, near) <= maxTypos && (row != nil && row.guards || strings.HasSuffix(near, "-security"))
	if !f.ofEtcd || misspelled || strings.HasSuffix(path, "-security.") && !isOff(value) {
		f.problem("%s is not a setting; the nearest is %q", a.source, near)
		return
	}
	f.c.warn("an unknown key is ignored, as in etcd", "key", a.source, "nearest", near)
}

// add records an assignment. Of two for one setting etcd takes the later.
func (f *fileReader) add(a assignment) {
	k := slices.IndexFunc(f.found, func(b assignment) bool { return b.name == a.name })
	switch {
	case k < 0:
		f.found = append(f.found, a)
	case f.found[k].value == a.value:
	case f.ofEtcd:
		f.c.warn("a key is repeated, and the later one counts, as in etcd", "key", a.source)
		f.found[k] = a
	default:
		f.problem("%s contradicts %s; remove one of them", a.source, f.found[k].source)
	}
}

// number returns a YAML number as the flag takes it, and any other value as it is. Helm writes
// large integers as 8.589934592e+09, and etcd's file counts times in nanoseconds.
func (a *assignment) number(n *yaml.Node, value string) string {
	var x float64
	if a.flag == nil || a.flag.Value.Type() == "string" || n.Decode(&x) != nil || x != math.Trunc(x) {
		return value
	}
	if _, err := strconv.ParseInt(value, 10, 64); err != nil {
		value = strconv.FormatFloat(x, 'f', 0, 64)
	}
	if a.name == "watch-progress-notify-interval" || strings.HasPrefix(a.name, "grpc-keepalive-") {
		value += "ns"
	}
	return value
}

// flatten turns a YAML value into the text a flag takes: lists and maps become
// a,b and a=x,b=y.
func flatten(n *yaml.Node) (string, bool) {
	if n.Kind != yaml.SequenceNode && n.Kind != yaml.MappingNode {
		return scalar(n)
	}
	var parts []string
	for i, child := range n.Content {
		value, ok := scalar(child)
		switch {
		case !ok:
			return "", false
		case n.Kind == yaml.MappingNode && i%2 == 1:
			parts[len(parts)-1] += "=" + value
		default:
			parts = append(parts, value)
		}
	}
	return strings.Join(parts, ","), true
}

// scalar returns the text of a node that is no list or map.
func scalar(n *yaml.Node) (string, bool) {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if n.ShortTag() == "!!null" {
		return "", true
	}
	return trim(n.Value), n.Kind == yaml.ScalarNode
}

// readBounded reads a whole file of at most limit bytes.
func readBounded(name string, limit int64) ([]byte, error) {
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return nil, cli.PlainPathError(err)
	case info.IsDir():
		return nil, fmt.Errorf("it is a directory")
	case info.Size() > limit:
		return nil, fmt.Errorf("it is larger than %d bytes", limit)
	}
	raw, err := os.ReadFile(filepath.Clean(name))
	return raw, cli.PlainPathError(err)
}
