// Package products runs each product once, with real processes, ports and disks. It is the only part of the
// system tier that make test runs.
package products
