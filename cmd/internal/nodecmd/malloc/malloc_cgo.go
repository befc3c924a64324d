//go:build cgo && linux

package malloc

/*
#include <malloc.h>

static void release_large_blocks(void) {
#ifdef __GLIBC__
	mallopt(M_MMAP_THRESHOLD, 128 << 10);
#endif
}
*/
import "C"

// ReleaseLargeBlocks has large blocks returned to the system when they are freed. By default glibc
// keeps them for each thread, and large values then take three times the size of the cache.
func ReleaseLargeBlocks() { C.release_large_blocks() }
