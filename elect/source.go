package elect

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
)

// These variables pass Config.Store, which may contain a password, and Config.Witness to the steward.
const storeVariable, witnessVariable = "VECHE_STORE", "VECHE_WITNESS"

// source returns the flag that says where the elections are held, or "" if there is none. Beside such a flag, the
// steward ignores the variables.
func (c Config) source() string {
	switch {
	case c.Local:
		return "--local"
	case len(c.Endpoints) > 0:
		return "--endpoints"
	case len(c.Peers) > 0:
		return "--peers"
	case len(c.Join) > 0:
		return "--join"
	}
	for _, arg := range c.Args {
		switch flag, _, _ := strings.Cut(arg, "="); flag {
		case "--store", "--witness", "--peers", "--join", "--endpoints":
			return flag
		}
	}
	if c.switched("--local", false) {
		return "--local"
	}
	return ""
}

// switched returns the value of a switch after Args, given that before them.
func (c Config) switched(name string, on bool) bool {
	for _, arg := range c.Args {
		if flag, value, _ := strings.Cut(arg, "="); flag == name {
			on, _ = strconv.ParseBool(cmp.Or(value, "true")) // the steward refuses other words
		}
	}
	return on
}

// chooseSource takes Store or Witness from the environment, unless a setting says where the elections are held.
// It returns an error if the steward would ignore either.
func (c *Config) chooseSource() error {
	switch flag := c.source(); {
	case c.Store != "" && c.Witness != "":
		return errors.New("elect: set either Store or Witness, not both")
	case flag != "" && c.Store != "":
		return fmt.Errorf("elect: Store cannot be combined with %s, or with a setting that stands for it; "+
			"both say where the election is held, so keep one", flag)
	case flag != "" && c.Witness != "":
		return fmt.Errorf("elect: Witness cannot be combined with %s, or with a setting that stands for it; "+
			"both say where the election is held, so keep one", flag)
	case flag == "" && c.Store == "" && c.Witness == "":
		if c.Store = os.Getenv(storeVariable); c.Store == "" {
			c.Witness = os.Getenv(witnessVariable)
		}
	}
	return nil
}

// mayVote reports whether the steward is a part of its cluster.
func (c Config) mayVote() bool {
	flag := c.source()
	return c.Witness != "" || flag == "--witness" || flag == "--peers" || flag == "--join"
}
