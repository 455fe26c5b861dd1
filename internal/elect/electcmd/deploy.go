package electcmd

import (
	"log/slog"
	"time"

	"veche/internal/elect/gate"
	"veche/internal/rules/founding/diskless"
)

// deployMargin lets a candidate's rules end a deploy's wait before the gate's timer does, since they know the reason.
const deployMargin = time.Second

// prepareDeploy makes the gate at which a deploy waits for this steward.
func (e *electCall) prepareDeploy() {
	log := slog.New(slog.DiscardHandler)
	if e.Ephemeral != nil {
		log = e.Log
	}
	e.Deploy = gate.New(time.Duration(diskless.DeployMax)*time.Millisecond+deployMargin, log)
	e.voter.Deployed = e.Deploy.IsOpen
	switch {
	case e.deployed:
		e.Deploy.Open("an earlier steward of this application has said so", true)
	case e.local, e.Voter == nil && e.Ephemeral == nil:
		e.Deploy.Open("this steward never votes", true)
	}
}
