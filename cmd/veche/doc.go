// Veche is the command: it runs a server, changes and repairs a cluster, and shows how it
// stands. Its demo and benchmarks are in packages of their own.
//
// Each subcommand has a file with its flags and its output; member_add.go and member_wait.go
// are for newcomers. Package daemon does the work of serve and found, and package repair that of
// recover and restore.
//
// What it must never do: report a write as kept that was not read back.
//
// Where to start reading: main.go.
package main
