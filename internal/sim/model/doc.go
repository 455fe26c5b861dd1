// Package model is a cluster to be looked at: a world of package sim, a scene
// that is played in it, whoever touches it meanwhile, and a picture of all of it
// at any moment. A page in a browser shows it; the same bytes come out natively.
//
// What it must never do: what sim must never do (no clock, no randomness of its
// own, no order of a map in an output), and link what a browser need not load:
// it stays free of fmt, JSON, reflection and logs.
//
// Where to start reading: scene.go says what a scene is, session.go plays one.
// The scenes are in internal/sim/model/scenes; internal/sim/model/wasm is what the browser loads.
//
// # Reasons
//
// A run is a scene, a seed and timed commands in the language of the stories. Tests check that it gives the same hash
// natively, under wazero and in Chromium.
//
// Going back restores an image of the WebAssembly memory and replays from there (internal/sim/model/web/run.js), so
// the simulator needs no copying code.
//
// Raft's rules can be disabled only in a separate build, with the tag lab. Servers contain no such switch.
//
// The page is plain JavaScript and SVG, without a bundler. Its elements are focusable, and export as vector figures.
//
// The WebAssembly is a wasip1 module with a fake clock and no randomness, so the same file runs in go test. It is
// compressed with gzip, which a page can unpack without help from its host.
//
// Recordings and side-by-side scenes reuse the player (internal/sim/model/web/replay.js,
// internal/sim/model/web/multiples.js). Searches run in slices on the main thread, since a local HTML file cannot
// start workers in every browser.
//
// Jobs in scenes imitate Lead (jobs.go), because the real one needs goroutines. When you change the rules of Lead,
// change that file too.
package model
