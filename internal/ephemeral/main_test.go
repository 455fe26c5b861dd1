package ephemeral

import (
	"testing"

	"veche/internal/testenv"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	m.Run()
}
