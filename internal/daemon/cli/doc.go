// Package cli holds what veche's subcommands share: errors that carry an exit code, tables,
// numbers as text, values of flags, and connections to members.
package cli
