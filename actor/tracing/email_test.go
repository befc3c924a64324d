package tracing

import (
	"net/http"
	"testing"
)

func TestAnEmailWaitsForCallsButNotForLaterWork(t *testing.T) {
	called := Decode((*Context)(nil).WithEmailChain("chain").WithWaitingEmail().Encode())
	if !called.HasWaitingEmail() || called.EmailChain() != "chain" {
		t.Errorf("a call has the context %+v", called)
	}
	if later := called.Defer(); later.HasWaitingEmail() || later.EmailChain() != "chain" {
		t.Errorf("later work has the context %+v", later)
	}
}

func TestAnEmailChainTravelsInRecordsButNotInHeaders(t *testing.T) {
	c := (*Context)(nil).WithEmailChain("chain")
	if got := Decode(c.Defer().Encode()).EmailChain(); got != "chain" {
		t.Errorf("a record has the chain %q", got)
	}

	sent := http.Header{}
	c.SetHeader(sent)
	if len(sent) != 0 {
		t.Errorf("a request gets the headers %v", sent)
	}

	got := FromHeader(http.Header{"Traceparent": {example}, "Tracestate": {c.State}})
	if got.Traceparent() != example || got.EmailChain() != "" {
		t.Errorf("a visitor's request has the context %+v", got)
	}
}
