// Package electcmd is the command line of veche elect. It checks the flags, and starts a steward by them.
//
// Start reading with command.go.
package electcmd
