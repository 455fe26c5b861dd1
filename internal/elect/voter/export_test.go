package voter

import "veche/host"

// Host returns the host of the latest start.
func (e *Embedded) Host() *host.Host { return e.member.Load().Host }

// EndServing reports an error as the end of serving.
func (e *Embedded) EndServing(err error) { e.member.Load().Served <- err }
