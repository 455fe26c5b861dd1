package elect

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// witnessVariable passes Config.Witness, which may contain a password, to the steward.
const witnessVariable = "VECHE_WITNESS"

// sourceFlags say where the elections are held. Beside any of them, the steward ignores witnessVariable.
var sourceFlags = []string{"--witness", "--peers", "--join", "--endpoints", "--local"}

// sourceFlag returns the first of sourceFlags among args, or "" if there is none.
func sourceFlag(args []string) string {
	for _, arg := range args {
		if flag, _, _ := strings.Cut(arg, "="); slices.Contains(sourceFlags, flag) && arg != "--local=false" {
			return flag
		}
	}
	return ""
}

// hasWitness reports whether the steward uses a witness, from Witness, from Args or from the environment.
func (c Config) hasWitness() bool {
	if flag := sourceFlag(c.flags()); flag != "" {
		return flag == "--witness"
	}
	return c.Witness != "" || os.Getenv(witnessVariable) != ""
}

// checkWitness returns an error if the steward would ignore Witness.
func (c Config) checkWitness() error {
	if flag := sourceFlag(c.flags()); flag != "" && c.Witness != "" {
		return fmt.Errorf("elect: Witness cannot be combined with %s, or with a setting that stands for it", flag)
	}
	return nil
}
