//go:build system || clients

package clients

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"log"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"time"

	"veche/elect"
)

// masterMiB returns how much memory the master of each language fills.
func masterMiB() int {
	mib, _ := strconv.Atoi(os.Getenv("MASTER_MIB")) // usually none
	return mib
}

// runMaster is a master whose job starts the workers. A line on its input ends the job.
func runMaster(endpoint string) {
	defer runtime.KeepAlive(bytes.Repeat([]byte{1}, masterMiB()<<20))
	s, err := elect.Start(elect.Config{Endpoints: []string{endpoint}, TTL: 4 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	input, line := bufio.NewReader(os.Stdin), ""
	err = s.Lead(context.Background(), "job", func(ctx context.Context, t elect.Term) error {
		orphan := exec.Command("sh", "-c", "setsid sh workers orphan &")
		outsider := exec.Command("sh", "-c", "while echo outsider >>steps; do sleep 0.05; done")
		if err := errors.Join(t.Start(exec.CommandContext(ctx, "sh", "workers")), t.Start(orphan), orphan.Wait(), outsider.Start()); err != nil {
			return err
		}
		if line, _ = input.ReadString('\n'); line == "crash\n" {
			panic("the job crashes")
		}
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	if line != "exit\n" {
		_, _ = io.Copy(io.Discard, input) // until the test ends
	}
}
