// Package config has the settings of a server: it declares them, gathers them from flags, variables
// and a file, and checks them.
//
// A Config does not change once it is checked. What a server learns at its start, such as its name
// from the data directory, belongs to package daemon. A program that is called as etcd gets Habits
// (habits.go), and all other code asks for the habit that it means. etcd_flags.go has the fate of
// each of etcd's settings.
//
// What it must never do: accept a setting that it did not understand.
//
// Where to start reading: config.go, then load.go and check.go.
package config
