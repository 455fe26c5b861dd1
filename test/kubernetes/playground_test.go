//go:build kubernetes && linux && playground

package kubernetes

import (
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/journal"
	"veche/internal/dev/kubelet"
)

// Goal: a person can try manifests. Method: keep a cluster until an interrupt, and print what its kubelet does.
func TestPlayground_RunsUntilInterrupted(t *testing.T) {
	ctx, stop := signal.NotifyContext(t.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	s, terms := newSite(t), journal.New()
	k := kubelet.Start(t, kubelet.Config{API: s.api, Machines: machines, Image: s.image, Relist: kubelet.Relist,
		Output: func(_ string, number int, line string) bool { return !terms.Record(number, line) },
		Notef: func(format string, args ...any) {
			fmt.Println(time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
		},
	})
	s.awaitMachines("")
	fmt.Printf("The cluster runs until you press Ctrl-C, or end process %d. In another terminal:\n\n  export KUBECONFIG=%s\n\n", os.Getpid(), filepath.Join(s.dir, "config"))
	for off := map[string]bool{}; ctx.Err() == nil; <-time.After(time.Second) {
		for _, name := range machines {
			var machine struct {
				Metadata struct{ Labels map[string]string }
			}
			if s.api.Get(ctx, "/api/v1/nodes/"+name, &machine) != nil || off[name] == (machine.Metadata.Labels["power"] == "off") {
				continue
			}
			if off[name] = !off[name]; off[name] {
				k.PowerOff(name)
			} else {
				k.PowerOn(name)
			}
		}
	}
	for _, term := range terms.History() {
		fmt.Printf("%s was the master from %s to %s, with token %d.\n", k.Name(term.Node), term.First.Format(time.StampMilli), term.Last.Format(time.StampMilli), term.Token)
	}
}
