package js

import "testing"

// An argument that named an inlet could read the body of another request.
func FuzzPayloadArguments(f *testing.F) {
	for _, b := range []answer{{body: "a"}, {body: -1.0}, {rest: -1.0}, {rest: []any{1.0, 2.0}},
		{rest: "secret"}} {
		arg, _ := (&payload{value: []byte{0x90}, bodies: []answer{b}}).encodeArguments()
		_, content, _ := unwrap(arg, mark)
		f.Add(content)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		content, _ := decodeContent(callPayload, data)
		p, err := parseArguments(callWithStreams, "m", content)
		if err != nil {
			return
		}
		for _, b := range p.bodies {
			_, flows := b.rest.(string)
			if _, isInlet := b.body.(float64); isInlet || b.rest != nil && !flows {
				t.Errorf("%x has the body %+v", data, b)
			}
		}
	})
}
