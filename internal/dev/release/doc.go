// Command release makes the tag of a release, and its packages for Hex.
//
// The module on the main branch is called veche, a path that the go command cannot fetch, and it
// lacks the built model. The tagged commit is a child of HEAD with a full module path, the model, and
// the repository's address in its pages. Branches, the index and the working tree stay as they are,
// and nothing is pushed. make release stops there. Except on GitHub and GitLab, the go command needs
// the suffix .git in the module's path. For a repository that is local or behind SSH, it also needs
// git's insteadOf.
//
// make publish-files adds -project. The tag then also holds the address and the SHA-256 of each
// platform's program; see programs.go. No program contains the commit, so a build of the finished tag
// has the same checksums, and a second run can complete a release that has failed.
//
// The pages are written for the released product, and on the main branch they mean the latest release.
// The tag's pages differ only in addresses and versions, never in a sentence; see pages.go.
//
// With -hex it writes the packages for a team's own Hex repository instead, for make dist; see hex.go.
package main
