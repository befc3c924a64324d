package actortest_test

import (
	"flag"
	"regexp"
	"testing"
)

// runTest runs a test function within an example. Flags of go test neither skip it nor add lines to
// the output of the example.
func runTest(test func(*testing.T)) {
	for name, value := range map[string]string{"test.v": "false", "test.run": "", "test.skip": "",
		"test.count": "1"} {
		f := flag.Lookup(name).Value
		was := f.String()
		_ = f.Set(value)
		defer func() { _ = f.Set(was) }()
	}
	testing.RunTests(regexp.MatchString, []testing.InternalTest{{Name: "Test", F: test}})
}
