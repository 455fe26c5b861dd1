package demo

import (
	"testing"

	"veche/internal/dev/testenv"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	m.Run()
}
