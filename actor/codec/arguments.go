package codec

import "bytes"

// Several arguments of a JavaScript method travel as a JSON text sequence
// (RFC 7464). Since that is not JSON, Go methods and older nodes refuse the call. They would take a
// list for one argument.

const recordSeparator = "\x1e"

// JoinArguments returns the argument of a call for any number of JSON values. For hosts.
func JoinArguments(values [][]byte) (arg []byte) {
	if len(values) == 1 {
		return values[0]
	}
	for _, v := range values {
		arg = append(append(append(arg, recordSeparator...), v...), '\n')
	}
	return arg
}

// SplitArguments returns the values of a sequence, unchecked. It returns nil for anything else.
func SplitArguments(arg []byte) [][]byte {
	rest, ok := bytes.CutPrefix(arg, []byte(recordSeparator))
	if !ok {
		return nil
	}
	return bytes.SplitN(rest, []byte(recordSeparator), MaxArguments) // a longer one is no JSON
}

// MaxArguments bounds the values of a sequence.
const MaxArguments = 64
