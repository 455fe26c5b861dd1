package main

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"syscall"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/local/cluster"
)

// consoleReady waits until the cluster is healthy, both queues are whole and a master was lost,
// and returns the height of the console.
const consoleReady = `(async () => {
	const waiting = () => [...document.querySelectorAll("#queues tr")].map((r) => r.cells[5].textContent).join();
	while (document.getElementById("health").dataset.as !== "good" || waiting() !== "1,2" ||
		document.querySelectorAll("#elections li").length < 1 ||
		!document.querySelector("#changes .bad") || document.querySelectorAll("#queues .rules").length < 2)
		await new Promise((done) => setTimeout(done, 100));
	return Math.ceil(document.getElementById("p-elections").getBoundingClientRect().bottom) + 10;
})()`

// dashboard writes the manual's picture of the dashboard to a file. It shows three servers of
// program after a change of the leader, with some data and two elections, in one of which a job has failed.
func dashboard(program, file string) error {
	c, err := cluster.New(cluster.Options{Nodes: 3, Founders: 3, Program: program,
		Serve: []string{"--election-timeout", "600ms-1200ms", "--quota-backend-bytes", "32MiB"}})
	if err != nil {
		return err
	}
	defer c.Close()
	return inBrowser(func(ctx context.Context, _ string) error {
		if err := prepare(ctx, c); err != nil {
			return err
		}
		at := "--endpoints=" + strings.Join(c.Endpoints(), ",")
		_ = exec.CommandContext(ctx, program, "elect", "scheduler", "--name=app0", at, "--",
			"sh", "-c", "sleep 3; exit 1").Run() // it fails with its job
		for election, names := range map[string][]string{"scheduler": {"app1", "app2", "app3"}, "billing": {"pay1", "pay2"}} {
			for _, name := range names {
				cmd := exec.Command(program, "elect", election, "--name", name, at, "--", "sleep", "600")
				if err := cmd.Start(); err != nil {
					return err
				}
				defer func() { _, _ = cmd.Process.Signal(syscall.SIGTERM), cmd.Wait() }() // it ends by that signal
			}
		}
		resize := func(height int64) error {
			_, err := chromedp.Call(ctx, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{Width: 1280, Height: height, DeviceScaleFactor: 1.25})
			return err
		}
		if err := resize(800); err != nil {
			return err
		}
		if err := chromedp.Do(ctx, chromedp.Navigate("http://"+c.Nodes[0].HTTP+"/")); err != nil {
			return err
		}
		height, err := chromedp.Run(ctx, chromedp.Evaluate[int64](consoleReady, chromedp.EvalAwaitPromise))
		if err != nil {
			return err
		}
		if err := resize(height); err != nil {
			return err
		}
		return capture(ctx, file)
	})
}

// prepare starts the servers, writes 12 MiB, and kills and restarts the leader.
func prepare(ctx context.Context, c *cluster.Cluster) error {
	if err := c.StartAll(); err != nil {
		return err
	}
	_, leader, err := c.AwaitAll(ctx, "all members follow one leader")
	if err != nil {
		return err
	}
	client, err := cluster.Dial(ctx, c.Endpoints())
	if err != nil {
		return err
	}
	defer client.Close()
	for i := range 24 {
		if _, err := client.KV[leader].Put(ctx, &pb.PutRequest{Key: fmt.Appendf(nil, "data/%d", i), Value: make([]byte, 512<<10)}); err != nil {
			return err
		}
	}
	c.Kill(leader)
	if err := c.Start(leader); err != nil {
		return err
	}
	_, _, err = c.AwaitAll(ctx, "all members follow the next leader")
	return err
}
