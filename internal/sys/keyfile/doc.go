// Package keyfile reads files of keys, certificates, revocation lists and tokens as editors and
// shells save them. Unlike encoding/pem it never passes over what it cannot read, since that
// could be a revocation. Its errors name lines and never quote them: they may hold secrets.
// It also decides when a certificate is due for renewal; see Validity.
package keyfile
