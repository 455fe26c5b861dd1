// Command release makes a tag from which go install and go get work; make release runs it.
//
// The module on the main branch is called veche, a path that the go command cannot fetch, and it
// lacks the built model. The tagged commit is a child of HEAD with a full module path and the model.
// Branches, the index and the working tree stay as they are, and nothing is pushed.
//
// With -hex it writes the packages for Hex instead, for make dist; see hex.go.
package main
