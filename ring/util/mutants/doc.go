// Package mutants lets a test weaken one rule of the product, to show that the checks notice.
//
// The product's source knows nothing of mutants. A package lists its own in the file
// testdata/mutants.table:
//
//	# The fence accepts a batch out of sequence.
//	mutant NoSeqCheck
//	func Fence.check
//	- seq != f.Seq+1
//	+ false
//
// A mutant has one or more replacements. Each names a function, a text that occurs exactly once in
// its body, and the weakened text. Both texts may have several lines. The search ignores comments,
// and any white space matches any other. Without lines that begin with "+", the text is deleted.
// Lines that begin with ">" add imports and declarations to the package, for the weakened texts to
// use.
//
// The command [github.com/ringfence/ringfence/ring/util/mutants/overlay] turns each mutant into a
// run-time switch, so that one build serves all:
//
//	go run ./ring/util/mutants/overlay .cache/mutants
//	go test -tags mutant -overlay .cache/mutants/overlay.json ./store -run Mutants
//
// A test has the build tag "mutant", and passes the names of package and mutant to [Enable], for
// example "shard.NoSeqCheck". It fails without the overlay.
//
// Not for applications.
package mutants
