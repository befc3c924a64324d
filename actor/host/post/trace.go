package post

import (
	"slices"

	"github.com/ringfence/ringfence/ring/util/decode"
	"github.com/ringfence/ringfence/store/shard"
)

// Stored messages have one format, which has no field for a trace context.
//
// A message without ReplyTo has no use for its tag, and keeps its trace context there, after
// tracePrefix. One with ReplyTo has no such room. It needs tracedFormat, in which the context
// precedes an ordinary record, and which is sent but not stored. Only the Office keeps that context,
// so the next owner delivers the message without it.
const (
	tracePrefix  = "trace:"
	tracedFormat = 2
)

// cutTrace splits a record in tracedFormat. It returns any other as it is.
func cutTrace(b []byte) (trace, record []byte) {
	if len(b) == 0 || b[0] != tracedFormat {
		return nil, b
	}
	d := decode.Reader{Rest: b[1:]}
	trace = d.Bytes()
	return trace, d.Take(uint64(len(d.Rest)))
}

// StripTraces returns a batch as it must be stored. It leaves writes as they are, for
// Office.Submitted and for another attempt.
func StripTraces(writes []shard.Write) []shard.Write {
	stored, copied := writes, false
	for i := range writes {
		if !IsNew(&writes[i]) {
			continue
		}
		if trace, record := cutTrace(writes[i-1].Value); trace != nil {
			if !copied {
				stored, copied = slices.Clone(writes), true
			}
			stored[i-1].Value = record
		}
	}
	return stored
}
