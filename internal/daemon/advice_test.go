package daemon

import (
	"strings"
	"testing"

	"veche/internal/daemon/config"
)

// Goal: the command lines in messages name the flag of the super digest, and not its value.
func TestAdvice_HidesTheSuperDigest(t *testing.T) {
	const hash = "0bX78nEegDzJM3ju0iLBEJdWzjg="
	c, err := readSetup(&config.Config{}, strings.Fields("--name=n1 --listen-zookeeper=127.0.0.1:1 --zookeeper-super-digest=super:"+hash), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{c.againCommand(), c.joinCommand("127.0.0.1:2")} {
		if strings.Contains(command, hash) || !strings.Contains(command, " --zookeeper-super-digest=NAME:HASH") {
			t.Errorf("the command is %s", command)
		}
	}
}
