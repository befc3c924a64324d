// Package cache is the Cache API. It keeps responses in the memory of one process, for each Worker
// apart.
//
// A Pool has the entries of all Workers, and decides which must go. A Cache is one Worker's part of
// it. funcs.go has the functions for runtime/caches.js, which see the runtime only as a Step.
// Package rules decides what is stored, and what is answered.
package cache
