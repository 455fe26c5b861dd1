// Package process is what veche elect asks of the kernel: to start a command so that it cannot
// outlive its term, to kill its descendants, and to prove that an application has died.
//
// On Linux only the cgroup needs privileges. Other systems have signals only.
//
// It must never report the death of a process that can still run an instruction of its own, or
// kill a process that no term has started.
//
// Start reading with family.go and gate.go, then guard_linux.go and death_linux.go. For what outlives
// a steward, read enclosure.go and watchdog.go; for the programs of an application, programs.go and package pgroup.
package process
