package elect

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
)

const (
	// storeVariable passes Config.Store, which may contain a password, to the steward.
	storeVariable = "VECHE_STORE"
	// witnessVariable passes Config.Witness to the steward.
	witnessVariable = "VECHE_WITNESS"
)

// sourceFlags say where the elections are held. Beside any of them, the steward ignores the variables.
var sourceFlags = []string{"--store", "--witness", "--peers", "--join", "--endpoints", "--local"}

// sourceFlag returns the first of sourceFlags among args, or "" if there is none.
func sourceFlag(args []string) string {
	for _, arg := range args {
		if flag, _, _ := strings.Cut(arg, "="); slices.Contains(sourceFlags, flag) && arg != "--local=false" {
			return flag
		}
	}
	return ""
}

// storeInVariable reports whether the steward uses a store from Store or from the environment.
func (c Config) storeInVariable() bool {
	return sourceFlag(c.flags()) == "" && c.Witness == "" && cmp.Or(c.Store, os.Getenv(storeVariable)) != ""
}

// sourceVariables returns the variables for Store and Witness. Each overrides all that the steward would inherit.
func (c Config) sourceVariables() []string {
	if c.Store == "" && c.Witness == "" {
		return nil
	}
	return []string{storeVariable + "=" + c.Store, witnessVariable + "=" + c.Witness}
}

// hasWitness reports whether the steward uses a witness, from Witness, from Args or from the environment.
func (c Config) hasWitness() bool {
	if flag := sourceFlag(c.flags()); flag != "" {
		return flag == "--witness"
	}
	return c.Witness != "" || os.Getenv(witnessVariable) != "" && !c.storeInVariable()
}

// checkSource returns an error if the steward would ignore Store or Witness.
func (c Config) checkSource() error {
	switch flag := sourceFlag(c.flags()); {
	case c.Store != "" && c.Witness != "":
		return errors.New("elect: set either Store or Witness")
	case flag != "" && c.Store != "":
		return fmt.Errorf("elect: Store cannot be combined with %s, or with a setting that stands for it", flag)
	case c.storeInVariable():
	case flag != "" && c.Witness != "":
		return fmt.Errorf("elect: Witness cannot be combined with %s, or with a setting that stands for it", flag)
	}
	return nil
}
