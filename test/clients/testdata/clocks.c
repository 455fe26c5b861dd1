// Shifts the clocks of a process. The file $CLOCKS holds the seconds to add to the date and to the
// monotonic clock, as one signed byte each.
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile signed char *shifts;

__attribute__((constructor)) static void map_shifts(void) {
	int file = open(getenv("CLOCKS"), O_RDONLY);
	shifts = mmap(NULL, 2, PROT_READ, MAP_SHARED, file, 0);
	close(file);
}

int clock_gettime(clockid_t clock, struct timespec *time) {
	int which = clock == CLOCK_REALTIME ? 0 : 1;
	int shift, result;
	if (!shifts || (clock != CLOCK_REALTIME && clock != CLOCK_MONOTONIC && clock != CLOCK_MONOTONIC_RAW))
		return syscall(SYS_clock_gettime, clock, time);
	do { // the process may be stopped in between
		shift = shifts[which];
		result = syscall(SYS_clock_gettime, clock, time);
	} while (shift != shifts[which]);
	time->tv_sec += shift;
	return result;
}
