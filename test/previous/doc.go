// Previous runs the last release's tests against today's program. They state what its users have, so a test that
// fails shows a regression, unless corrections.tsv explains it.
//
//	make test-previous
//	make test-previous SUITE=volumes RUN=TestLimit_
//
// It checks the release out of git, and compiles its tests unchanged. They get today's program by VECHE_PROGRAMS, and
// keep the release's packages for Erlang, Python and Go, its manual and its test bed. Each test runs in a process of
// its own, so one that hangs or panics hides no other. The output of a test that fails is kept in bin/previous.
//
// It leaves out a test that today's suite has unchanged, as package testsource judges that, unless RUN names it. The
// suite packages always runs whole.
//
// It must never edit a test of the release, or repeat one.
//
// Start reading with suites.go, which also says what is left out.
package main
