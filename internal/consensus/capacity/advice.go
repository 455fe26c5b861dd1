package capacity

// crampedBelow is a third of what the smallest recommended volume allows. A disk that allows
// less is filled by other files or is too small, whatever the store has.
const crampedBelow = 16 << 20

// Cramped reports whether the bound is that of a disk with too little space for a useful store.
func (b Bound) Cramped() bool { return b.Kind == Disk && b.Bytes != 0 && b.Bytes < crampedBelow }

// Remedy returns what makes room within the bound. member is the name of the one that sets it.
// tree means that the store has nodes of ZooKeeper.
func (b Bound) Remedy(member string, tree bool) string {
	shrink := "run veche del and veche compact"
	if tree {
		shrink = "delete ZooKeeper's nodes with one of its clients, or keys with veche del and veche compact"
	}
	switch {
	case b.Cramped():
		return "remove other files from the disk of " + member + ", or enlarge it"
	case b.Kind == Disk:
		return shrink + ", or free or add space on the disk of " + member
	case b.Kind == Memory:
		return shrink + ", or give " + member + " more memory"
	}
	return shrink + ", or raise --quota-backend-bytes"
}

// Outgrown returns those limits of one member that a store exceeds. Each is 0 if it is not known.
func Outgrown(memory, disk int64, u Usage) (exceeded []Bound) {
	l := Limits{Memory: Limit{Bytes: memory}, Disk: Limit{Bytes: disk}}
	for _, b := range l.Bounds(u) {
		if b.Room() < 0 {
			exceeded = append(exceeded, b)
		}
	}
	return exceeded
}

// Scarcest returns the kind of limit at which this member refuses puts first.
func (m *Member) Scarcest() Kind {
	switch b := m.Limits.Nearest(m.Usage); {
	case m.Exhausted:
		return Memory
	case m.Limits.DiskNow.Left(m.Usage.Size) < b.Room():
		return Disk
	default:
		return b.Kind
	}
}
