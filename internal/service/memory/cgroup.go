package memory

import (
	"cmp"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// unlimited is below the number with which version 1 of control groups says that there is no limit.
const unlimited = 1 << 50

// A mount is a directory with the control groups that limit memory.
type mount struct {
	dir   string
	group string // the one that dir shows
	v1    bool
}

// groupMounts returns the mounts of the process, or the usual ones if it cannot tell. root is the file system.
func groupMounts(root fs.FS) (mounts []mount) {
	text, _ := readFile(root, "proc/self/mountinfo")
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace
	for line := range strings.Lines(text) {
		// id parent device root directory options [tags] - type source options
		where, what, _ := strings.Cut(line, " - ")
		place, kind := strings.Fields(where), strings.Fields(what)
		if len(place) >= 5 && len(kind) >= 2 && (kind[0] == "cgroup2" || kind[0] == "cgroup" && hasMemory(kind[len(kind)-1])) {
			mounts = append(mounts, mount{dir: unescape(place[4]), group: unescape(place[3]), v1: kind[0] == "cgroup"})
		}
	}
	if len(mounts) == 0 {
		return []mount{{"/sys/fs/cgroup", "/", false}, {"/sys/fs/cgroup/memory", "/", true}}
	}
	return mounts
}

func hasMemory(controllers string) bool {
	return slices.Contains(strings.Split(controllers, ","), "memory")
}

// groupLimit returns the smallest limit of the process's control group and those around it, of
// version 2 or 1; 0 if there is none.
func groupLimit(root fs.FS, mounts []mount) (least int64, failed error) {
	groups, failed := readFile(root, "proc/self/cgroup") // without the file there are no groups
	for line := range strings.Lines(groups) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3) // number:controllers:path
		for _, m := range mounts {
			if len(fields) < 3 || m.v1 && !hasMemory(fields[1]) || !m.v1 && fields[1] != "" {
				continue
			}
			for _, file := range m.files(fields[2]) {
				text, err := readFile(root, file)
				failed = cmp.Or(failed, err)
				n, bad := strconv.ParseInt(strings.TrimSpace(text), 10, 64) // "max" is none
				if bad == nil && n > 0 && n < unlimited && (least == 0 || n < least) {
					least = n
				}
			}
		}
	}
	return least, failed
}

// files returns the files that may hold the limits of a group and those around it. In a container
// the name of the group can be the host's, of which the mount shows only a part.
func (m mount) files(group string) (files []string) {
	names := []string{"memory.max", "memory.high"} // beyond the second, a process all but stops
	if m.v1 {
		names = []string{"memory.limit_in_bytes"}
	}
	below := strings.TrimPrefix(group+"/", strings.TrimSuffix(m.group, "/")+"/")
	for at := path.Join("/", below); ; at = path.Dir(at) {
		for _, name := range names {
			files = append(files, path.Join("/", m.dir, at, name)[1:])
		}
		if at == "/" {
			return files
		}
	}
}

// readFile returns the text of a file. A file that is missing or forbidden is empty, since it will stay so.
func readFile(root fs.FS, name string) (string, error) {
	text, err := fs.ReadFile(root, name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		err = nil
	}
	return string(text), err
}
