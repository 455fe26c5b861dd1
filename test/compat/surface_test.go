//go:build system || record

package compat

import (
	"context"
	"net/http"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"veche/test/internal/releases"
)

// Today's program has every command and flag of the last release, and a running server answers on
// each of its routes. The exceptions are marked as removed, and CHANGELOG.md has their steps.
func TestSurface_NothingIsLost(t *testing.T) {
	s := storedSite(t, "a1b0932/service-one")
	s.start("serve", s.a)
	for _, route := range []string{"client gRPC /etcdserverpb.KV/Nothing", "client POST /v3/kv/nothing", "http GET /nothing", "http POST /status"} {
		if s.serves(route) {
			t.Fatalf("%s counts as served", route)
		}
	}
	found := s.commands("")
	last := releases.Last().Commit
	for line := range strings.Lines(text(t, os.DirFS("testdata"), last+"/surface.txt")) {
		line = strings.TrimSpace(line)
		line, removed := strings.CutPrefix(line, "removed: ")
		lost := !slices.Contains(found, line) && (strings.HasPrefix(line, "veche") || !s.serves(line))
		if lost != removed {
			t.Errorf("%s of %s is lost: %v, and marked as removed: %v", line, last, lost, removed)
		}
	}
}

var (
	flagLine    = regexp.MustCompile(`(?m)^  (?:(-\w),|   ) (--[\w-]+)( \S+)?  `)
	commandLine = regexp.MustCompile(`(?m)^([a-z][\w-]*)\t`)
)

// commands returns a line for a command, for each of its flags, and likewise for the
// commands below it.
func (s *site) commands(path string) []string {
	lines := []string{"veche" + path}
	help := s.do(path + " --help")
	if strings.Contains(help, `"veche help --all`) {
		help = s.do("help --all" + path)
	}
	usage, flags, _ := strings.Cut(help, "\nFlags:")
	for _, m := range flagLine.FindAllStringSubmatch(flags, -1) {
		for _, flag := range m[1:3] {
			if flag != "" && m[2] != "--help" {
				if m[3] != "" {
					flag += " VALUE"
				}
				lines = append(lines, "veche"+path+" "+flag)
			}
		}
	}
	if !strings.Contains(usage, " [command]") {
		return lines
	}
	below, err := run(s.dir, s.a.Program, append(strings.Fields("__complete"+path), "")...)
	check(s, err)
	for _, m := range commandLine.FindAllStringSubmatch(below, -1) {
		lines = append(lines, s.commands(path+" "+m[1])...)
	}
	return lines
}

// serves reports whether server a knows a route like "client GET /health". The request is
// empty or malformed, so any answer counts but "not found" and "not implemented".
func (s *site) serves(route string) bool {
	f := strings.Fields(route)
	if f[1] == "gRPC" {
		return s.servesGRPC(f[2])
	}
	addr := map[string]string{"client": s.a.ClientAddr(), "http": s.a.HTTPAddr()}[f[0]]
	req, err := http.NewRequestWithContext(deadline(s.T), f[1], "http://"+addr+f[2], strings.NewReader(map[string]string{"POST": "?"}[f[1]]))
	check(s, err)
	req.Close = true
	res, err := http.DefaultClient.Do(req)
	check(s, err)
	check(s, res.Body.Close())
	return !slices.Contains([]int{http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented}, res.StatusCode)
}

func (s *site) servesGRPC(method string) bool {
	wait := timeout
	if slices.Contains([]string{"Watch", "Observe", "Lock", "Campaign"}, path.Base(method)) {
		wait = time.Second // these may stay silent if they are served
	}
	ctx, cancel := context.WithTimeout(s.Context(), wait)
	defer cancel()
	err := s.a.Conn().Invoke(ctx, method, &emptypb.Empty{}, &emptypb.Empty{}, grpc.WaitForReady(true))
	return status.Code(err) != codes.Unimplemented
}
