package service

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"maps"
	"slices"

	"veche/internal/consensus/format2"
	"veche/raft"
)

// OriginName is the file in which a server that joined, was recovered or was removed kept
// its Origin. A founder computed it from its command line at every start.
const OriginName = "origin"

// Origin is what format 2 has outside the log and format 3 inside.
type Origin struct {
	Cluster raft.ClusterID
	Initial raft.Configuration // what the log begins with; empty if it is not known
	Joined  bool
	Promote bool // the server was going to ask for its promotion
	Removed bool
}

// Founder returns the origin of the founders, given their peer addresses by name.
func Founder(peers map[string]string, token string) (o Origin) {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(peers)) {
		parts = append(parts, name, peers[name])
	}
	o.Cluster = raft.ClusterID(digest("veche cluster 1", append(parts, token)...))
	for name, addr := range peers {
		id := raft.NodeID(max(1, binary.BigEndian.Uint64(digest("veche member 1"+string(o.Cluster[:]), name))))
		o.Initial.Members = append(o.Initial.Members, raft.Member{ID: id, Name: name, PeerAddr: addr})
		o.Initial.Voters = append(o.Initial.Voters, id)
	}
	slices.SortFunc(o.Initial.Members, func(a, b raft.Member) int { return cmp.Compare(a.ID, b.ID) })
	slices.Sort(o.Initial.Voters)
	return o
}

func digest(prefix string, parts ...string) []byte {
	b := []byte(prefix)
	for _, p := range parts {
		b = append(binary.BigEndian.AppendUint32(b, uint32(len(p))), p...)
	}
	sum := sha256.Sum256(b)
	return sum[:]
}

// DecodeOrigin decodes the file OriginName of a directory of the given cluster.
func DecodeOrigin(b []byte, cluster raft.ClusterID) (Origin, error) {
	var f struct {
		Format        int    `json:"format"`
		Cluster       string `json:"cluster"`
		Member        string `json:"member"`
		Name          string `json:"name"`
		Joined        bool   `json:"joined"`
		Promote       bool   `json:"promote"`
		Removed       bool   `json:"removed"`
		Of            string `json:"of,omitempty"`
		Epoch         uint64 `json:"epoch,omitempty"`
		Configuration []byte `json:"configuration"`
		Sum           uint32 `json:"sum"` // of this struct as JSON, with a Sum of 0
	}
	if err := json.Unmarshal(b, &f); err != nil {
		return Origin{}, err
	}
	sum := f.Sum
	f.Sum = 0
	if again, err := json.Marshal(&f); err != nil || crc32.ChecksumIEEE(again) != sum {
		return Origin{}, errors.New("its checksum is wrong")
	}
	initial, err := format2.DecodeConfiguration(f.Configuration)
	return Origin{Cluster: cluster, Initial: initial, Joined: f.Joined, Promote: f.Promote, Removed: f.Removed}, err
}

// Convert is the wal.Conversion.Group of a server.
func (o Origin) Convert(_ raft.GroupID, r *raft.Restored, state io.Reader) (func(io.Writer) error, error) {
	if o.Joined {
		r.Hard.Cluster = o.Cluster // so that it founds no other, if its log is still empty
	}
	if len(r.Cut.Config.Members) == 0 {
		r.Cut.Config = o.Initial
	}
	return convertStore(r.Entries, state)
}
