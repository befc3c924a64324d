// Package generated compares Durable Objects with workerd's, on programs that a seed determines. It
// has only tests.
//
// A program is a class and its caller. Its answer is everything that both have observed, and the
// object's storage before and after a reset. statements_test.go says why each program has only one
// right answer. A third of the programs also run some of their methods in facets.
//
//	go test ./actor/workers/js/internal/generated   # the recorded programs; needs only Go
//	.ci/run generated                       # new programs in a real workerd, on both engines
//
// With -generated.npm DIR, where DIR has workerd installed, TestProgramsAnswerAsInWorkerd takes
// -generated.first and -generated.count, and -generated.binary for a real node of any release. It
// shrinks the programs that differ, and prints what is left. Keep that in testdata/kept. After that,
// or a change of the generator, record the answers again with -generated.record.
//
// Not for applications.
package generated
