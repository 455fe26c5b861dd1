package testbed

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"veche/internal/dev/testenv"
)

// Prometheus starts a real one with a file of rules, and lets it scrape the addresses of each job. It returns a
// function that waits until a query has a result. It needs Processes.
func (c *Cluster) Prometheus(rules string, jobs map[string][]string) (holds func(query string)) {
	c.Helper()
	c.needProcesses("Prometheus")
	rules, err := filepath.Abs(rules)
	testenv.Check(c, err)
	type object = map[string]any
	var scrapes []object
	for name, targets := range jobs {
		scrapes = append(scrapes, object{"job_name": name, "static_configs": []object{{"targets": targets}}})
	}
	config, err := json.Marshal(object{ // JSON is YAML
		"global":     object{"scrape_interval": "2s", "evaluation_interval": "2s"},
		"rule_files": []string{rules}, "scrape_configs": scrapes,
	})
	testenv.Check(c, err)
	dir, addr := c.TempDir(), testenv.FreeAddr(c)
	file := filepath.Join(dir, "prometheus.yaml")
	testenv.Check(c, os.WriteFile(file, config, 0o600))
	c.Spawn(exec.Command("prometheus", "--config.file="+file, "--storage.tsdb.path="+filepath.Join(dir, "data"),
		"--web.listen-address="+addr))
	return func(query string) {
		c.Helper()
		c.Await(func(ctx context.Context) error {
			time.Sleep(time.Second / 2)
			return askPrometheus(ctx, addr, query)
		})
	}
}

// askPrometheus returns an error unless a query has a result.
func askPrometheus(ctx context.Context, addr, query string) error {
	address := "http://" + addr + "/api/v1/query?query=" + url.QueryEscape(query)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	var answer struct{ Data struct{ Result []any } }
	if err := json.NewDecoder(res.Body).Decode(&answer); err != nil || len(answer.Data.Result) > 0 {
		return err
	}
	return fmt.Errorf("%s without a result for %s", res.Status, query)
}
