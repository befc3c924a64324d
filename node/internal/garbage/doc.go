// Package garbage keeps a large event from multiplying the memory of its node.
//
// Go lets the heap grow to a multiple of the live data, and a node chooses five. The keys of a
// large event would count five times, and its stream of values would fill that room at once. So
// while one runs, the collector keeps the heap about as large as it was.
package garbage
