// Package ratelimit counts the calls of the ratelimit binding, in the memory of one process.
package ratelimit
