// Build makes the model for the browser: it compiles internal/sim/model/wasm for wasip1 twice,
// as it is and with the rules that can be left out (tag lab), packs both with gzip
// into internal/service/page/built, and prints what they weigh. It also copies the model's
// page there, from internal/sim/model/web. It needs Go and nothing else:
//
//	go run ./internal/sim/model/build
//
// Where to start reading: main.go, then compile.go.
package main
