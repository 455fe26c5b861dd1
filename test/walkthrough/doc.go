// Package walkthrough runs the shell commands of the README and of the manual's procedures
// against real servers on loopback, and compares their output with the pages. It needs only Go,
// sh and pkill. The commands that need etcdctl, curl or OpenSSL run in test/etcd and test/faults, and
// those that need an earlier release in test/upgrade.
package walkthrough
