//go:build browser

package browser

import (
	_ "embed"
	"fmt"
	"slices"
	"testing"

	"veche/internal/dev/testenv"
)

//go:embed testdata/walk.js
var walk string

// Goal: whatever controls a reader uses, there is no script error, no raw text, no refusal or vote without its reason,
// and no control that does nothing. Method: a random walk from a scene and from free play, in each size and language.
func TestWalk_EachControlWorks(t *testing.T) {
	const steps = 60
	seed := testenv.Seed(t) * 100
	for _, size := range [][2]int64{{390, 844}, {844, 390}, {1440, 900}} {
		for _, lang := range []string{"en", "ru"} {
			seed += 2
			t.Run(fmt.Sprint(size[0], " ", lang), func(t *testing.T) {
				b, origin := openModel(t, "#s=master-crash&l="+lang)
				b.size(size[0], size[1])
				var used []string
				for k, scene := range []string{"master-crash", "free"} {
					b.address("#s=" + scene + "&seed=7")
					result := js[struct{ Complaints, Used []string }](b, fmt.Sprintf("(%s\n)(%d, %d)", walk, seed+uint64(k), steps))
					for _, complaint := range result.Complaints {
						t.Error(complaint)
					}
					used = append(used, result.Used...)
				}
				if slices.Sort(used); len(slices.Compact(used)) < steps/3 {
					t.Errorf("the walk has used only %q", used)
				}
				b.quietModel(origin)
			})
		}
	}
}
