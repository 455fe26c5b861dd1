package jaas

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"veche/internal/sys/keyfile"
)

// FileBytesMax limits a file. That is room for some 20,000 users.
const FileBytesMax = 1 << 20

const (
	serverSection = "Server"
	digestModule  = "org.apache.zookeeper.server.auth.DigestLoginModule"
)

// A File is what ZooKeeper's server takes from a file.
type File struct {
	// Users has the passwords, by name.
	Users map[string]string
	// Notes name each part that is not used, with its line.
	Notes []string
}

// Parse reads a file, whose section Server must have a user.
func Parse(file []byte) (*File, error) {
	if len(file) > FileBytesMax {
		return nil, errors.New("it has more than 1 MiB")
	}
	tokens, err := scan(string(keyfile.Text(file)))
	if err != nil {
		return nil, err
	}
	p := parser{rest: tokens, File: File{Users: map[string]string{}}, sections: map[string]int{}, lines: map[string]int{}}
	for p.err == nil && p.rest[0].kind != end {
		p.section()
	}
	switch line := p.sections[serverSection]; {
	case p.err != nil:
		return nil, p.err
	case line == 0:
		return nil, errors.New(`it has no section Server; give that name to the section with the users, as in: Server { ` + digestModule + ` required user_NAME="PASSWORD"; };`)
	case len(p.Users) == 0:
		return nil, errorAt(line, `the section Server has no user; write each as user_NAME="PASSWORD"`)
	}
	return &p.File, nil
}

// A parser reads tokens until its first error.
type parser struct {
	File
	rest            []token
	sections, lines map[string]int // where each section and each user stands
	err             error
}

func (p *parser) fail(line int, format string, args ...any) {
	if p.err == nil {
		p.err = errorAt(line, format, args...)
	}
}

func (p *parser) note(line int, format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf("line %d: %s", line, fmt.Sprintf(format, args...)))
}

// take takes the next token if it is of a kind, and reports whether it is.
func (p *parser) take(kind byte) bool {
	found := p.rest[0].kind == kind
	if found {
		p.rest = p.rest[1:]
	}
	return found
}

// need takes the next token, which must be of a kind.
func (p *parser) need(kind byte, what string) token {
	t := p.rest[0]
	if t.kind == end {
		p.fail(t.line, "the file ends where %s must follow", what)
	} else if !p.take(kind) {
		p.fail(t.line, "%s must stand here", what)
	}
	return t
}

// section reads NAME { MODULE... };
func (p *parser) section() {
	name := p.need(word, "the name of a section")
	p.need('{', "{ after the name of a section")
	if first := p.sections[name.text]; first != 0 {
		p.fail(name.line, "the section %q is also on line %d; keep one", name.text, first)
	}
	if p.sections[name.text] = name.line; name.text != serverSection {
		p.note(name.line, "the section %q is not used", name.text)
	}
	for p.err == nil && !p.take('}') {
		p.module(name.text == serverSection)
	}
	p.take(';')
}

// module reads CLASS FLAG NAME=VALUE...; ZooKeeper takes the users of every class, and Kafka's guides have another one than its own.
func (p *parser) module(used bool) {
	class := p.need(word, "the class of a login module, or }")
	const flags = "required, requisite, sufficient or optional"
	if p.rest[0].kind == '=' {
		p.fail(class.line, "an option follows a semicolon; only the last option of a login module ends with one")
	}
	if flag := p.need(word, flags); !slices.Contains([]string{"required", "requisite", "sufficient", "optional"}, strings.ToLower(flag.text)) {
		p.fail(flag.line, "%s must follow the class of a login module; only its last option ends with a semicolon", flags)
	}
	switch {
	case !used, class.text == digestModule:
	case strings.HasSuffix(class.text, "Krb5LoginModule"):
		p.fail(class.line, "the section Server uses Kerberos, which is not served; give the clients passwords with %s, or certificates", digestModule)
	default:
		p.note(class.line, "the class %q is not used, only the users that follow it", class.text)
	}
	for p.err == nil && !p.take(';') && p.rest[0].kind != '}' {
		name := p.need(word, "the name of an option, or a semicolon")
		if !p.take('=') {
			p.fail(name.line, `an option must be written as NAME="VALUE"; look for a missing quote or semicolon`)
		}
		if value := p.need(word, "the value of an option"); used {
			p.option(name, value.text)
		}
	}
}

// property is what Java replaces by a system property.
var property = regexp.MustCompile(`(?s)\$\{.*\}`)

func (p *parser) option(name token, value string) {
	switch user, isUser := strings.CutPrefix(name.text, "user_"); {
	case name.text == "username", name.text == "password", name.text == "debug":
		p.note(name.line, "the option %q is not used", name.text)
	case !isUser: // its name may be the rest of a password that lacks its quotes
		p.note(name.line, "an option is not used, since its name does not begin with user_")
	case !utf8.ValidString(user) || !utf8.ValidString(value):
		p.fail(name.line, "this is not UTF-8; save the file in that encoding")
	case user == "" || value == "":
		p.fail(name.line, "a user needs a name and a password")
	case property.MatchString(value):
		p.fail(name.line, "the password of %q has ${...}, which Java replaces by a system property; write the password itself", user)
	default:
		if earlier := p.lines[user]; earlier != 0 {
			p.note(earlier, "this password of %q is not used, since line %d has another", user, name.line)
		}
		p.Users[user], p.lines[user] = value, name.line
	}
}
