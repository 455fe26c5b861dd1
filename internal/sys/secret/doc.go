// Package secret turns one shared secret into certificates, so that machines need none of their own.
//
// A secret determines the key of an authority. Whoever has the secret can thus both issue
// certificates and verify those of others. Package secure uses them as it uses those from files.
//
// Anybody who connects to a port gets a certificate, and can test guesses of the secret against it
// offline. So only random secrets of at least 128 bits are accepted.
//
// No error or text of this package contains a secret.
//
// Start reading with secret.go. certificates.go has the derivation, and source.go says where a program finds its secrets.
package secret
