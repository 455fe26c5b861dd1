package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/service/api"
)

// Goal: if other files fill a volume, all messages name the disk, and none advises deleting keys.
func TestStatus_BlamesOtherFilesForAFullVolume(t *testing.T) {
	testbed.Options{Disk: 160 << 20}.Virtual(t, 1, func(c *testbed.Cluster) {
		m := c.Leader()
		for k := range 6 {
			m.Put(fmt.Sprint(k), strings.Repeat("v", 1<<20), 0)
		}
		before := len(m.Log())
		m.FillDisk(0)
		m.MustLog("the store has no room within its disk limit", "remove other files from the disk of n1")
		if _, err := kvOf(m).Put(c.Context(), &pb.PutRequest{Key: []byte("k")}); err == nil {
			c.Fatal("a put has succeeded")
		}
		m.MustLog("limit reached", "limit=disk")
		text := says(c, statusDegraded, "no space for puts: remove other files", "status", "--endpoints", m.ClientAddr()) + m.Log()[before:]
		if wrong := regexp.MustCompile(`.*(quota|95 %|delete|veche del).*`).FindString(text); wrong != "" {
			c.Error(wrong)
		}
	})
}

// Goal: a paused member is told each limit that it exceeds, with what helps there.
func TestLackText_NamesEachLimit(t *testing.T) {
	used := map[string]int64{"memory": 50 << 20, "disk": 90 << 20}
	for want, room := range map[string]api.RoomReport{
		`paused: its disk [^;]*; [^;]*veche del.*space on the disk of n3$`: {Memory: 60 << 20, Disk: 49 << 20},
		`paused: its disk [^;]*; to bring it back, remove other files`:     {Disk: 2 << 20},
		`its memory .*more memory; its disk .*remove other files`:          {Memory: 40 << 20, Disk: 1},
		`continues by itself`: {Memory: 60 << 20},
	} {
		if got := lackText(&api.StatusReport{}, "n3", room, used); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%+v: %s", room, got)
		}
	}
}
