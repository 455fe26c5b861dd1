package sim

// The commands of stories about the end of processes, which crash ends:
//
//	close S1                 S1's connections with all others close, and nothing else happens
//	false-death S1 @S2       S2 takes S1's process for dead, although it runs

// closeAll closes a server's connections with all others.
func (w *World) closeAll(i int) {
	w.fault("connections of " + name(i) + " close")
	for p := range w.nodes {
		if p != i {
			w.close(i, p)
		}
	}
}

// falseDeath takes "S1 @S2".
func (p *Player) falseDeath(args []string) error {
	at, args, err := p.at(args, "false-death takes a server, and the one that takes it for dead: false-death S1 @S2")
	if err != nil {
		return err
	}
	return p.one(args, func(i int) error {
		if err := p.running(i); err != nil {
			return err
		}
		p.world.takeForDead(i, at)
		return nil
	})
}
