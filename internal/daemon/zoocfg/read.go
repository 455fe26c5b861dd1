package zoocfg

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/magiconair/properties"

	"veche/internal/sys/keyfile"
)

// fileBytesMax limits a file of settings, so that a snapshot that is named by mistake is not read.
const fileBytesMax = 1 << 20

// Settings are those of one ZooKeeper. The zero value has none.
type Settings struct {
	values map[string]string // by their keys, without the prefix "zookeeper."
	files  []string          // that were read
	notes  []string          // of what could not be used
	unread []string          // the flags of the JVM whose values only a shell knows

	config string // the path of zoo.cfg; may be empty
	hasJVM bool   // a file with flags of the JVM was read
	// namesJVM is set if the operator has named those files. The ones beside zoo.cfg may not be all.
	namesJVM bool
	// lacksServers is set if the dynamic file was not found.
	lacksServers bool
}

// Read reads a zoo.cfg, unless its path is empty, and files with flags of the JVM. Without those, it looks beside zoo.cfg.
func Read(config string, jvm []string) (Settings, error) {
	s := Settings{values: map[string]string{}, config: config, namesJVM: len(jvm) > 0}
	if len(jvm) == 0 && config != "" {
		for _, name := range []string{"environment", "zookeeper-env.sh", "java.env"} { // in the order of Debian's and Apache's scripts
			if path := filepath.Join(filepath.Dir(config), name); isFile(path) {
				jvm = append(jvm, path)
			}
		}
	}
	for _, path := range jvm {
		if err := s.read(path, s.addJVM); err != nil {
			return s, err
		}
	}
	if config != "" { // it overrides the flags of the JVM
		if err := s.readConfig(); err != nil {
			return s, err
		}
	}
	return s, s.checkNumbers()
}

// Dirs returns dataDir and dataLogDir, each of which may be empty.
func (s *Settings) Dirs() (data, logs string) { return s.values["dataDir"], s.values["dataLogDir"] }

func (s *Settings) readConfig() error {
	if err := s.read(s.config, s.addProperties); err != nil {
		return err
	}
	named := s.values["dynamicConfigFile"]
	if named == "" {
		return nil
	}
	path := s.find(named)
	if s.lacksServers = !isFile(path); s.lacksServers {
		s.notef("dynamicConfigFile: %q was not found, so the members and their addresses are those in the data, if any. Copy it beside zoo.cfg", named)
		return nil
	}
	return s.read(path, s.addProperties)
}

// find returns the path of a file that a setting names. In a copy of the settings, that file lies beside zoo.cfg.
func (s *Settings) find(named string) string {
	beside := filepath.Join(filepath.Dir(s.config), named[strings.LastIndexAny(named, `/\`)+1:])
	if s.config != "" && isFile(beside) && (!filepath.IsAbs(named) || !isFile(named)) {
		return beside
	}
	return named
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

func readFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, errors.Unwrap(err) // without the path
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, fileBytesMax+1))
	if len(text) > fileBytesMax {
		return nil, errors.New("it has more than 1 MiB")
	}
	return text, errors.Unwrap(err)
}

func (s *Settings) read(path string, add func(text string) error) error {
	text, err := readFile(path)
	if err == nil {
		s.files = append(s.files, path)
		err = add(string(keyfile.Text(text)))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

func (s *Settings) notef(format string, args ...any) {
	s.notes = append(s.notes, fmt.Sprintf(format, args...))
}

var (
	// jvmOnly finds the keys that zoo.cfg cannot set, since ZooKeeper puts "zookeeper." before them.
	jvmOnly = regexp.MustCompile(`^(zookeeper|jute|znode|java|readonlymode)\.`)
	// configOnly finds those of the keys with a flag that only zoo.cfg can set.
	configOnly = regexp.MustCompile(`^((secureC|c)lientPort(Address)?|tickTime|m(in|ax)SessionTimeout|maxClientCnxns|data(Log)?Dir|dynamicConfigFile|server\.\d+)$`)
	// keyless matches a line with an empty key, which Java accepts and the parser refuses.
	keyless = regexp.MustCompile(`((?:\A|[^\\]\n)\s*)[=:]`)
	// errorLine finds the part of the parser's errors that cannot have a secret.
	errorLine = regexp.MustCompile(`Line \d+`)
)

func (s *Settings) addProperties(text string) error {
	if strings.Contains(text, "\x00") {
		return errors.New("it is no text in UTF-8; save it in that encoding")
	}
	loader := properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}
	if !utf8.ValidString(text) {
		loader.Encoding = properties.ISO_8859_1
	}
	all, err := loader.LoadBytes([]byte(keyless.ReplaceAllString(text, "$1#") + "\n"))
	if err != nil {
		return fmt.Errorf(`it is no file of Java's properties; look at %s, and write a backslash as \\`, strings.ToLower(errorLine.FindString(err.Error())))
	}
	known := false
	for _, written := range all.Keys() {
		key, value := strings.TrimSpace(written), strings.TrimSpace(all.GetString(written, ""))
		known = known || configOnly.MatchString(key) || isFlagged(key) || ruleOf(key) != nil
		switch {
		case key == "":
		case key == maxBuffer && s.values[key] == "" && raisesBuffer(value):
			s.values[key] = value
			s.notef("%s: ZooKeeper ignores it in zoo.cfg, and the flag has it all the same, so larger requests may be served than before", key)
		case jvmOnly.MatchString(key):
			s.notef("%s: ZooKeeper ignores this key in zoo.cfg, and so do the flags. If it is also a flag of the JVM, that counts", key)
		case value == "" && !configOnly.MatchString(key) && !isFlagged(key) && ruleOf(key) == nil: // it may be a password on a line of its own
			line := slices.IndexFunc(strings.Split(text, "\n"), func(line string) bool {
				return strings.HasPrefix(strings.TrimSpace(strings.ReplaceAll(line, `\`, "")), key)
			})
			s.notef("line %d of %s has an unknown key without a value, which has no effect", line+1, s.files[len(s.files)-1])
		default:
			s.values[key] = value
		}
	}
	if !known {
		return errors.New("it has no setting of ZooKeeper, such as dataDir in exactly that spelling; name its zoo.cfg")
	}
	return nil
}

var (
	// notForServer matches the comments of a script, and its flags for ZooKeeper's client.
	notForServer = regexp.MustCompile(`(?m)(^|\s)#.*|^\s*(;|::|(?i:@?rem)\s).*|\bCLIENT_JVMFLAGS\+?=("(\\.|\\\n|[^"\\])*"|'[^']*'|\S*)`)
	// definition finds -DKEY=VALUE in a script, with one group for each way to quote the value.
	definition = regexp.MustCompile(`(?:^|[\s"'=(]|:-)-D([\w.-]+)(?:=(?:'([^'\n]*)'|\\"([^"\n]*)\\"|"([^"\s][^"\n]*)"|([^\s"';]*)))?`)
)

// addJVM takes the properties from a script, a unit of systemd, or the file cmdline of a process.
func (s *Settings) addJVM(text string) error {
	s.hasJVM = s.hasJVM || strings.TrimSpace(text) != "" // a failed copy proves nothing
	if strings.Contains(text, "\x00") {
		if !strings.Contains(text, "\x00-") || strings.Contains(text, "-\x00D\x00") {
			return errors.New("it is neither a command line nor a text in UTF-8")
		}
		for arg := range strings.SplitSeq(text, "\x00") {
			if pair, ok := strings.CutPrefix(arg, "-D"); ok {
				key, value, _ := strings.Cut(pair, "=")
				s.define(key, value)
			}
		}
		return nil
	}
	text = strings.NewReplacer("\\\n", "", "\u00a0", " ").Replace(notForServer.ReplaceAllString(text, " "))
	for _, m := range definition.FindAllStringSubmatch(text, -1) {
		key, value := m[1], cmp.Or(m[2:]...)
		if strings.HasPrefix(m[0], ":-") || !strings.Contains(value, "{") { // the end of ${NAME:-DEFAULT}
			value = strings.TrimSuffix(value, "}")
		}
		if !strings.Contains(value, "(") { // the end of an array
			value = strings.TrimSuffix(value, ")")
		}
		if r := ruleOf(strings.TrimPrefix(key, "zookeeper.")); strings.ContainsAny(value, "$`") && key != jaasFile && (r == nil || r.kind != unneeded) {
			s.unread = append(s.unread, key)
			continue
		}
		s.define(key, value)
	}
	return nil
}

func (s *Settings) define(name, value string) {
	key, prefixed := strings.CutPrefix(name, "zookeeper.")
	if r := ruleOf(key); configOnly.MatchString(key) || prefixed == jvmOnly.MatchString(key) && (isFlagged(key) || r != nil && r.when != "") {
		s.notef("%s: ZooKeeper ignores this name among the flags of the JVM, and so do the flags", name)
		return
	}
	if earlier, found := s.values[key]; found && earlier != value {
		s.notef("%s: it has several values, and the last one counts, whatever the conditions in a script", name)
	}
	s.values[key] = value
}

// parseNumber reads a number as ZooKeeper does. A property of the JVM may be hexadecimal or octal.
func parseNumber(key, value string) (int64, error) {
	if jvmOnly.MatchString(key) && !strings.Contains(value, "_") {
		return strconv.ParseInt(value, 0, 32)
	}
	return strconv.ParseInt(value, 10, 32)
}

// checkNumbers refuses the numbers with which ZooKeeper would not start, and drops those that it would ignore.
func (s *Settings) checkNumbers() error {
	for _, key := range []string{"clientPort", "secureClientPort", "tickTime", "minSessionTimeout", "maxSessionTimeout", "maxClientCnxns", maxBuffer, containerInterval} {
		value, found := s.values[key]
		switch n, err := parseNumber(key, value); {
		case !found:
		case err != nil && jvmOnly.MatchString(key):
			delete(s.values, key)
			s.notef("%s: its value is no number, so ZooKeeper ignores it, and it counts as not set", key)
		case err != nil:
			return fmt.Errorf("%s: %s must be a whole number, without quotes, a unit or a comment after it", s.config, key)
		case strings.HasSuffix(key, "Port") && n != int64(uint16(n)), key == "tickTime" && n <= 0:
			return fmt.Errorf("%s: %s is %d, which is out of range", s.config, key, n)
		}
	}
	return nil
}
