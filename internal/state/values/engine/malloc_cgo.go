//go:build cgo && linux

package engine

/*
#include <malloc.h>

static void returnFreedMemory(void) {
#ifdef __GLIBC__
	mallopt(M_ARENA_MAX, 2);
	mallopt(M_MMAP_THRESHOLD, 256 << 10);
	mallopt(M_TRIM_THRESHOLD, 1 << 20);
#endif
}
*/
import "C"

// returnFreedMemory makes malloc, which Pebble uses, give large blocks back to the system. By default
// glibc keeps several megabytes for each thread that has read a large value.
func returnFreedMemory() { C.returnFreedMemory() }
