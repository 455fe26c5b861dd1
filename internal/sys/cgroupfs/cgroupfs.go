// Package cgroupfs finds the control groups of this process in Linux's files, of version 2 or 1.
// Each root is the file system, which tests replace.
package cgroupfs

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// A Mount is a directory with a hierarchy of groups.
type Mount struct {
	Dir        string
	Group      string // the one that Dir shows
	Controller string // that it has in version 1; "" for version 2
}

// Unified is the usual mount of version 2.
var Unified = Mount{Dir: "/sys/fs/cgroup", Group: "/"}

// Usual returns the mounts at which most systems have a controller.
func Usual(controller string) []Mount {
	return []Mount{Unified, {Dir: path.Join(Unified.Dir, controller), Group: "/", Controller: controller}}
}

// Mounts returns the mounts that may have a controller, or the usual ones if the process cannot tell.
func Mounts(root fs.FS, controller string) (mounts []Mount) {
	text, _ := ReadFile(root, "proc/self/mountinfo")
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace
	for line := range strings.Lines(text) {
		// id parent device root directory options [tags] - type source options
		where, what, _ := strings.Cut(line, " - ")
		place, kind := strings.Fields(where), strings.Fields(what)
		switch {
		case len(place) < 5 || len(kind) < 2:
		case kind[0] == "cgroup2":
			mounts = append(mounts, Mount{Dir: unescape(place[4]), Group: unescape(place[3])})
		case kind[0] == "cgroup" && slices.Contains(strings.Split(kind[len(kind)-1], ","), controller):
			mounts = append(mounts, Mount{Dir: unescape(place[4]), Group: unescape(place[3]), Controller: controller})
		}
	}
	if len(mounts) == 0 {
		return Usual(controller)
	}
	return mounts
}

// Groups has the process's group for each controller of version 1, and that of version 2 under "".
type Groups map[string]string

// Own returns the groups of this process. There are none if the kernel has no such file.
func Own(root fs.FS) (Groups, error) {
	text, err := ReadFile(root, "proc/self/cgroup")
	groups := Groups{}
	for line := range strings.Lines(text) {
		if fields := strings.SplitN(strings.TrimSpace(line), ":", 3); len(fields) == 3 { // number:controllers:path
			for controller := range strings.SplitSeq(fields[1], ",") {
				groups[controller] = fields[2]
			}
		}
	}
	return groups, err
}

// Dirs returns the directories of the process's group in a mount and of those around it, from the inside out.
// In a container the name of the group can be the host's, of which the mount shows only a part.
func (g Groups) Dirs(m Mount) (dirs []string) {
	group, member := g[m.Controller]
	if !member {
		return nil
	}
	below := strings.TrimPrefix(group+"/", strings.TrimSuffix(m.Group, "/")+"/")
	for at := path.Join("/", below); ; at = path.Dir(at) {
		if dirs = append(dirs, path.Join("/", m.Dir, at)); at == "/" {
			return dirs
		}
	}
}

// ReadFile returns the text of a file, whose name may be absolute.
// A file that is missing or forbidden is empty, since it will stay so.
func ReadFile(root fs.FS, name string) (string, error) {
	text, err := fs.ReadFile(root, strings.TrimPrefix(name, "/"))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		err = nil
	}
	return string(text), err
}
