// Command release makes the tag of a release, and its packages for Hex.
//
// The module on the main branch is called veche, a path that the go command cannot fetch, and it
// lacks the built model. The tagged commit is a child of HEAD with a full module path, the model, and
// the repository's address in its pages. Branches, the index and the working tree stay as they are,
// and nothing is pushed. make release stops there.
//
// make publish-files adds -project. The tag then also holds the address and the SHA-256 of each
// platform's program; see programs.go. Its pages use those programs; see pages.go.
//
// With -hex it writes the packages for a team's own Hex repository instead, for make dist; see hex.go.
package main
