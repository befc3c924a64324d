package transport

import (
	"fmt"
	"testing"
)

func TestCodeArrivesAsItWasSent(t *testing.T) {
	const text = "--shards 8: cluster 1 has 64 shards"
	for _, c := range []Code{CodeOther, CodeBusy, CodeNoMember, 200} {
		var p Response
		err := DecodeResponse(AppendResponse(nil, &Response{Error: text, Code: c}), &p)
		if err != nil || CodeOf(p.Err()) != c {
			t.Errorf("code %d arrived as %d, %v", c, CodeOf(p.Err()), err)
		}

		var h HelloReply
		err = DecodeHelloReply(AppendHelloReply(nil, &HelloReply{Error: text, Code: c}), &h)
		if err != nil || CodeOf(h.Err()) != c {
			t.Errorf("in a handshake code %d arrived as %d, %v", c, CodeOf(h.Err()), err)
		}
	}

	if err := (&Response{Code: CodeBusy}).Err(); err != nil {
		t.Errorf("an answer counts as refused: %v", err)
	}
	if c := CodeOf(fmt.Errorf("asked: %w", Refuse(CodeBusy, "busy"))); c != CodeBusy {
		t.Errorf("within another error the code is %d", c)
	}
}
