package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
)

// insideVariable is set for the process that has namespaces of its own.
const insideVariable = "VECHE_TAKEOVER_INSIDE"

// isolate runs this command line again in new namespaces, which end with it.
func isolate(ctx context.Context) error {
	for _, program := range []string{"unshare", "nsenter", "ip"} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("%w; containers need Linux, root, util-linux and iproute2", err)
		}
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	args := []string{"--net", "--pid", "--kill-child", "--mount-proc", "sh", "-c", `"$@"; exit`, "sh", self}
	cmd := exec.CommandContext(ctx, "unshare", slices.Concat(args, os.Args[1:])...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), insideVariable+"=1"), os.Stdout, os.Stderr
	return cmd.Run()
}
