// Package library tests the root package through its exported names alone, mostly in virtual time.
// Its system tests run members as processes of package testbed, which the root package must not import.
// Tests that need its private names are beside its code. Start reading with misuse_test.go.
package library
