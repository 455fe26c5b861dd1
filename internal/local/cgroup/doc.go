// Package cgroup limits the memory of the processes that a test or a benchmark starts, as a container does.
package cgroup
