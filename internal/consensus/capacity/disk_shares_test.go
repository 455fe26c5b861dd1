package capacity

import "testing"

// Goal: the shares leave most of any volume to the store. Method: a table in MiB.
func TestDivideDisk_LeavesMostOfTheVolumeToTheStore(t *testing.T) {
	for _, c := range []struct {
		name                         string
		available, segment, fixedMax int64
	}{
		{"nothing", 0, 1, 31},
		{"ext4 of 160 MiB", 135, 1, 44},
		{"tmpfs of 160 MiB", 160, 1, 50},
		{"400 MiB", 400, 2, 115},
		{"2 GiB", 2048, 16, 530},
	} {
		s := DivideDisk(c.available << 20)
		if s.Segment != c.segment<<20 || s.Fixed() > c.fixedMax<<20 || s.Log < diskLogMin {
			t.Errorf("%s: %+v takes %d bytes", c.name, s, s.Fixed())
		}
	}
}
