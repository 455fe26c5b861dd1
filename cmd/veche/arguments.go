package main

import (
	"os"
	"strings"
	"unsafe"

	"veche/internal/elect/postgres"
)

// hidePasswords overwrites passwords and the URLs of databases in the memory from which the process list shows this
// command line. It leaves copies in os.Args, so nothing may have kept an argument yet.
func hidePasswords() {
	for i := 1; i < len(os.Args) && os.Args[i] != "--"; i++ { // the rest belongs to another program
		flag, value := os.Args[i-1], os.Args[i]
		if strings.HasPrefix(value, "--") {
			flag, value, _ = strings.Cut(value, "=")
		}
		if flag == "--user" {
			_, value, _ = strings.Cut(value, ":")
		}
		if flag == "--user" || flag == "--password" || postgres.IsURL(value) {
			os.Args[i] = strings.Clone(os.Args[i])
			copy(unsafe.Slice(unsafe.StringData(value), len(value)), strings.Repeat("x", len(value)))
		}
	}
}
