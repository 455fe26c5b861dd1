//go:build linux

package kubelet

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// killed is the exit code after SIGKILL.
const killed = 128 + int(syscall.SIGKILL)

// A container is one run of a pod's command.
type container struct {
	first *os.Process
	life  context.Context // ends when all its processes have, and their output is read
	code  int             // set before that
}

// startContainer starts the command on a fresh root. All mounts exist only in the container's namespace.
func (p *pod) startContainer() (*container, error) {
	if err := p.makeRoot(); err != nil {
		return nil, err
	}
	script := `mount --all --no-mtab --fstab fstab; echo "$0" > /proc/sys/kernel/hostname; exec "$@"`
	cmd := exec.CommandContext(p.k.ctx, "sh", append([]string{"-ec", script, p.Metadata.Name}, p.confined(slices.Concat(p.spec.Command, p.spec.Args))...)...)
	cmd.Dir = p.dir
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS, Unshareflags: syscall.CLONE_NEWNS,
		Setpgid:   true, // a new session would get its own share of the CPU, and starve the control plane
		Pdeathsig: syscall.SIGKILL,
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	cmd.Stderr = cmd.Stdout
	life, end := context.WithCancel(context.Background())
	c, started := &container{life: life}, make(chan error, 2)
	p.k.tasks.Go(func() {
		defer end()
		started <- p.net.do(func() error { // the container dies with this thread
			if err := cmd.Start(); err != nil {
				return err
			}
			c.first = cmd.Process
			started <- nil
			p.collect(output)
			_ = cmd.Wait() // ProcessState has the result
			if c.code = cmd.ProcessState.ExitCode(); c.code < 0 {
				c.code = killed
			}
			return nil
		})
	})
	return c, <-started
}

func (p *pod) collect(output io.Reader) {
	for lines := bufio.NewReader(output); ; {
		line, err := lines.ReadString('\n')
		if line != "" && p.k.Output(p.Metadata.Name, p.number, strings.TrimSuffix(line, "\n")) {
			fmt.Fprint(p.log, line)
		}
		if err != nil {
			return
		}
	}
}

// confined returns a command line that runs another with the container's root, user and variables, and without capabilities.
func (p *pod) confined(command []string) []string {
	own, shared := p.spec.SecurityContext, p.Spec.SecurityContext
	words := []string{"unshare", "--root=" + filepath.Join(p.dir, "root"), "--wd=" + cmp.Or(p.spec.WorkingDir, "/"),
		"/usr/bin/setpriv", fmt.Sprint("--reuid=", cmp.Or(own.RunAsUser, shared.RunAsUser)), fmt.Sprint("--regid=", cmp.Or(own.RunAsGroup, shared.RunAsGroup)),
		fmt.Sprint("--groups=", shared.FSGroup), "--no-new-privs", "--bounding-set=-all", "--pdeathsig=KILL", "/usr/bin/env", "-i"}
	for name, value := range p.env {
		words = append(words, name+"="+value)
	}
	for _, word := range command {
		words = append(words, p.expand(word))
	}
	return words
}

// makeRoot makes the directory root with its mount points, and the file fstab.
func (p *pod) makeRoot() error {
	root := filepath.Join(p.dir, "root")
	errs := []error{os.RemoveAll(root), os.MkdirAll(root+"/tmp", 0o755), os.Chmod(root+"/tmp", 0o777|os.ModeSticky), os.Mkdir(root+"/proc", 0o755)}
	var fstab strings.Builder
	bind := func(from, to string, readOnly bool) {
		to = filepath.Join(root, filepath.Clean("/"+to))
		if info, err := os.Stat(from); err == nil && !info.IsDir() {
			errs = append(errs, os.MkdirAll(filepath.Dir(to), 0o755), os.WriteFile(to, nil, 0o644))
		} else {
			errs = append(errs, os.MkdirAll(to, 0o755))
		}
		options := "bind"
		if readOnly {
			options += ",ro"
		}
		fmt.Fprintln(&fstab, from, to, "none", options)
	}
	bind(root, "/", p.spec.SecurityContext.ReadOnlyRootFilesystem)
	fmt.Fprintln(&fstab, "proc", root+"/proc", "proc", "defaults")
	for _, name := range []string{"/usr", "/bin", "/lib", "/lib64", "/etc/alternatives", "/etc/passwd", "/dev/null", "/dev/urandom"} {
		if _, err := os.Stat(name); err == nil {
			bind(name, name, true)
		}
	}
	entries, err := os.ReadDir(p.k.Image)
	for _, e := range entries {
		bind(filepath.Join(p.k.Image, e.Name()), e.Name(), true)
	}
	for _, m := range p.spec.VolumeMounts {
		bind(p.volumeDir(m.Name), m.MountPath, m.ReadOnly)
	}
	return errors.Join(append(errs, err, os.Symlink("/proc/self/fd", root+"/dev/fd"), os.WriteFile(filepath.Join(p.dir, "fstab"), []byte(fstab.String()), 0o600))...)
}

// kill kills the containers of pods. It freezes them first, so that no steward reports the death of its application.
func kill(pods []*pod) {
	for _, p := range pods {
		signalAll(p.container.Load().first, syscall.SIGSTOP)
	}
	var all []*container
	for _, p := range pods {
		c := p.container.Load()
		_ = c.first.Kill() // it may have ended
		all = append(all, c)
	}
	for _, c := range all {
		<-c.life.Done()
	}
}

// signalAll sends a signal to a process and its descendants. Any of them may have ended.
func signalAll(p *os.Process, sig syscall.Signal) {
	if p.Signal(sig) != nil {
		return
	}
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", p.Pid))
	for _, list := range lists {
		text, _ := os.ReadFile(list)
		for _, word := range strings.Fields(string(text)) {
			if pid, err := strconv.Atoi(word); err == nil {
				next, _ := os.FindProcess(pid) // never fails on Unix
				signalAll(next, sig)
			}
		}
	}
}
