// Package testpki makes certificates for tests, in the shapes that kubeadm, cfssl and cert-manager
// give them. None has a veche:// URI. Start with Kubeadm, or with New for one authority.
package testpki
