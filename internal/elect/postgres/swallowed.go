package postgres

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// After a wrong separator, a setting becomes a part of the parameter before it. With a wrong spelling, it passes for a
// parameter of another library. Either way a candidate would use another table than was meant, or less protection.

// innerName matches a name within a parameter, and what precedes it. JSON may write & as \u0026.
var innerName = regexp.MustCompile(`(\\u0026|[^\w.-])\s*([\w.-]+)\s*=`)

// These are the folded names of the settings that choose the table.
var (
	schemaNames = []string{"schema", "currentschema", "searchpath"}
	serverNames = []string{"port", "dbname", "database", "service", "options"}
)

// spellings has the names among those that folding changes.
var spellings = map[string]string{"currentschema": "currentSchema", "searchpath": "search_path"}

const separators = "a URL has one ?, and & between its parameters, and keywords have spaces between them"

// moveAdvice is for a team whose candidates have run with such a URL. Mending it in a rolling deploy would give the old
// and the new place a master each.
const moveAdvice = "If candidates have run with this URL, that setting was ignored so far; remove it to stay in " +
	"place. To move, stop all candidates first; stored keys stay behind"

// checkParameter returns an error if a parameter hides a setting. known says whether it has an effect itself.
func checkParameter(name, pair string, known bool) error {
	switch {
	case !known:
		return cmp.Or(checkSpelling(name), checkSwallowed("", pair))
	case strings.HasSuffix(name, "password"):
		return nil
	}
	return checkSwallowed(name, pair)
}

// checkSwallowed returns an error if a parameter has taken in a setting. name is empty for one that has no effect.
func checkSwallowed(name, pair string) error {
	unescaped, _ := url.PathUnescape(pair) // it is empty after an error
	text := cmp.Or(unescaped, pair)
	for at := 0; ; {
		m := innerName.FindStringSubmatchIndex(text[at:])
		if m == nil {
			return nil
		}
		separator, inner := text[at+m[2]:at+m[3]], fold(text[at+m[4]:at+m[5]])
		at += m[1] - 1 // the equals sign may precede a further name
		chooses := slices.Contains(schemaNames, inner) || slices.Contains(serverNames, inner) || aboutPlace.MatchString(inner)
		// A value such as "-c search_path=app" or "web host=a" has names of its own.
		isOwn := name != "" && !strings.ContainsAny(separator, `?&;\`) &&
			(name == "options" || !slices.Contains(schemaNames, inner) && securityParameters[inner] == "")
		const wrong = "%s= has become a part of the parameter before it; " + separators
		switch {
		case isOwn:
		case chooses:
			return fmt.Errorf(wrong+". "+moveAdvice, inner)
		case securityParameters[inner] != "":
			return fmt.Errorf(wrong, inner)
		}
	}
}

// checkSpelling returns an error if a parameter that has no effect was meant to choose the table.
func checkSpelling(name string) error {
	if name = fold(name); !slices.Contains(schemaNames, name) && !slices.Contains(serverNames, name) {
		return nil
	}
	return fmt.Errorf("a parameter must be spelled %s. %s", cmp.Or(spellings[name], name), moveAdvice)
}
