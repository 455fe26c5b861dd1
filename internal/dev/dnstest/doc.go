// Package dnstest is a name server on loopback, whose replies a test chooses. It never asks another server.
package dnstest
