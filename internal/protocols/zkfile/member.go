package zkfile

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Folder is where ZooKeeper has its files, within its dataDir and its dataLogDir.
const Folder = "version-2"

const currentEpochName, acceptedEpochName = "currentEpoch", "acceptedEpoch"

var fileName = regexp.MustCompile(`^(?:snapshot\.([0-9a-f]{1,16})(?:\.gz|\.snappy)?|log\.([0-9a-f]{1,16}))$`)

// A file is a snapshot or a log.
type file struct {
	path    string
	zxid    int64 // in its name: the last before a snapshot began, or the first of a log
	size    int64
	changed time.Time
}

// A Member is the files of one ZooKeeper.
type Member struct {
	ID string // the number in its file myid; empty if there is none
	// Cut has the paths of the logs that Load or Position has found to end within a record. ZooKeeper fills
	// a log with zeroes in advance, so a crash rarely leaves such a file.
	Cut []string
	// AcceptLoss lets Load and Position go on in spite of Losses.
	AcceptLoss bool

	losses          Losses // that Open has found
	dir, logDir     string
	snapshots, logs []file // in order of zxids
	epoch           int64  // of the last leader that it has followed; 0 if it has run alone
}

// IsFile reports whether a regular file begins as a snapshot or a log does. A name would not tell: db in snapshot.db is a zxid too.
func IsFile(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // reading would take bytes from a pipe
		return false
	}
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	contents, err := decompress(path, f)
	if err != nil {
		return false
	}
	magic := string(newInput(contents).take(len(snapshotMagic)))
	return magic == snapshotMagic || magic == logMagic
}

// Holds reports whether a directory, or its Folder, has snapshots or logs.
func Holds(dir string) bool {
	dir = folderOf(dir)
	snapshots, logs, _ := list(dir) // whoever uses the directory reports the error
	return slices.ContainsFunc(append(snapshots, logs...), func(f file) bool { return filepath.Base(dir) == Folder || IsFile(f.path) })
}

func folderOf(dir string) string {
	if _, err := os.Stat(filepath.Join(dir, Folder)); err == nil {
		return filepath.Join(dir, Folder)
	}
	return dir
}

func list(dir string) (snapshots, logs []file, _ error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, nil, err
	}
	for _, e := range entries {
		name := fileName.FindStringSubmatch(e.Name())
		if name == nil {
			continue
		}
		f := file{path: filepath.Join(dir, e.Name())}
		info, err := os.Stat(f.path)
		if err != nil {
			return nil, nil, err
		}
		if f.zxid, err = strconv.ParseInt(name[1]+name[2], 16, 64); err != nil {
			return nil, nil, fmt.Errorf("%s has no zxid in its name", f.path)
		}
		if f.size, f.changed = info.Size(), info.ModTime(); name[1] != "" {
			snapshots = append(snapshots, f)
		} else {
			logs = append(logs, f)
		}
	}
	for _, files := range [][]file{snapshots, logs} {
		slices.SortStableFunc(files, func(a, b file) int { return cmp.Compare(a.zxid, b.zxid) })
	}
	return snapshots, logs, nil
}

// ErrNoLog means that a member's logs may be in another directory. Without them its latest writes would be lost.
var ErrNoLog = errors.New("has no transaction log")

// Open lists the files of a member. Each directory may also be given as its Folder. If logDir is empty, the logs are in dir.
// A member without logs is refused, unless logDir says that they would be in dir.
func Open(dir, logDir string) (m *Member, err error) {
	m = &Member{dir: folderOf(dir), logDir: folderOf(cmp.Or(logDir, dir))}
	if m.snapshots, m.logs, err = list(m.dir); err != nil {
		return nil, err
	}
	together := sameDir(m.dir, m.logDir)
	if !together {
		if len(m.logs) > 0 {
			m.losses.addf("%s has transaction logs itself, so those in %s may not be its own, and an import reads only the latter", m.dir, m.logDir)
		}
		if _, m.logs, err = list(m.logDir); err != nil {
			return nil, err
		}
	}
	if len(m.logs) == 0 && (logDir == "" || !together || len(m.snapshots) == 0) {
		return nil, fmt.Errorf("%s %w", m.logDir, ErrNoLog)
	}
	if m.ID, err = readID(m.dir, &m.losses); err != nil {
		return nil, err
	}
	if m.epoch, err = readEpoch(m.dir, &m.losses); err != nil {
		return nil, err
	}
	if len(m.snapshots) == 0 && !m.logsMayBeWhole() {
		m.losses.addf("%s has no snapshot, and no log from the first transaction on, so it is a dataLogDir or has lost files", m.dir)
	}
	return m, nil
}

// readEpoch returns the epoch in the directory with a member's snapshots, or 0.
func readEpoch(dir string, losses *Losses) (int64, error) {
	path := filepath.Join(dir, currentEpochName)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	if epoch, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 31); err == nil {
		return int64(epoch), nil
	}
	losses.addf("%s is damaged: it has no epoch", path) // a ZooKeeper that runs alone does not read it
	return 0, nil
}

// readID returns the myid that belongs to the directory with a member's snapshots, or "".
func readID(dir string, losses *Losses) (string, error) {
	if abs, err := filepath.Abs(dir); err == nil && filepath.Base(abs) == Folder {
		dir = filepath.Join(dir, "..")
	}
	path := filepath.Join(dir, "myid")
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	line, _, _ := strings.Cut(string(text), "\n")
	if id, err := strconv.ParseInt(strings.TrimSpace(line), 10, 64); err == nil {
		return strconv.FormatInt(id, 10), nil
	}
	losses.addf("%s is damaged: it has no number", path) // a ZooKeeper that runs alone does not read it
	return "", nil
}

// Is reports whether two directories are the same, or have the same myid.
func (m *Member) Is(other *Member) bool {
	return sameDir(m.dir, other.dir) || m.ID != "" && m.ID == other.ID
}

func sameDir(a, b string) bool {
	x, errX := os.Stat(a)
	y, errY := os.Stat(b)
	return errX == nil && errY == nil && os.SameFile(x, y)
}

// unchanged returns an error if ZooKeeper has written since Open.
func (m *Member) unchanged() error {
	snapshots, _, errSnapshots := list(m.dir)
	_, logs, errLogs := list(m.logDir)
	same := func(a, b file) bool { return a.path == b.path && a.size == b.size && a.changed.Equal(b.changed) }
	const changed = "the files in %s have changed while they were read; stop ZooKeeper first, or import a copy of them"
	switch {
	case errSnapshots != nil || !slices.EqualFunc(snapshots, m.snapshots, same):
		return fmt.Errorf(changed, m.dir)
	case errLogs != nil || !slices.EqualFunc(logs, m.logs, same):
		return fmt.Errorf(changed, m.logDir)
	}
	return nil
}

// A Position says how far a member has come.
type Position struct {
	Epoch int64 // of the last leader that it has followed
	Last  int64 // the zxid of its last transaction
}

func (m *Member) positionAt(last int64) Position { return Position{max(m.epoch, epochOf(last)), last} }

// Before reports whether ZooKeeper would rather elect the member at q, which may have committed writes that p lacks.
func (p Position) Before(q Position) bool {
	return cmp.Or(cmp.Compare(p.Epoch, q.Epoch), cmp.Compare(p.Last, q.Last)) < 0
}

// Zxid returns the highest zxid that a client can have seen. A new leader shows its epoch before it has written anything.
func (p Position) Zxid() int64 { return max(p.Last, p.Epoch<<32) }

func (p Position) String() string {
	if p.Epoch == epochOf(p.Last) {
		return fmt.Sprintf("zxid %#x", p.Last)
	}
	return fmt.Sprintf("zxid %#x, in the epoch %d", p.Last, p.Epoch)
}

// Position reads only the newest log that has a transaction, and the name of the newest snapshot.
func (m *Member) Position(watch Watcher) (Position, error) {
	var last int64
	for i := len(m.logs) - 1; i >= 0 && last == 0; i-- {
		end, err := m.readLog(m.logs[i], watch, func(t *txn) error {
			last = max(last, t.zxid)
			return nil
		})
		if err == nil && end.stray {
			err = m.refusal(Losses{m.logs[i].strayError(end).Error()})
		}
		if err != nil {
			return Position{}, err
		}
	}
	if n := len(m.snapshots); n > 0 {
		last = max(last, m.snapshots[n-1].zxid)
	}
	return m.positionAt(last), cmp.Or(m.unchanged(), m.refusal(m.losses))
}
