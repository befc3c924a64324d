package js

import (
	"errors"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
)

// payload is the arguments or the result of a method, if they contain a Request, a Response, a
// ReadableStream or a stub. The value has the heads, and names each body by its index.
//
// The bodies travel beside the value, so that no encoded value can name an inlet or a pipe.
// Otherwise stored data or a caller could read the body of another request.
type payload struct {
	named  bool     // the arguments are those of callNamed
	value  []byte   // encoded
	bodies []answer // only body, rest and length count
	owner  int      // the number of the instance that has packed it

	stubs   *stubList // nil: none
	sending int       // of the stubs, as JavaScript numbers it; 0: the value has only addresses
}

// payloadKind begins the tree of a payload: see runtime/values.js. Package value refuses that kind.
const payloadKind = -3.0

var errPayload = errors.New("its bodies are damaged, or a later version has written them")

func isPayload(tree any) bool {
	list, _ := tree.([]any)
	return len(list) > 0 && list[0] == payloadKind
}

// readPayload returns the payload that JavaScript has packed. Even after an error it has its
// bodies, which the caller must close.
func readPayload(tree any) (p *payload, err error) {
	a := engine.Args(tree.([]any))
	p = &payload{bodies: readBodies(a.List(2)), owner: a.Int(3)}
	if a.Any(4) != nil {
		p.stubs, p.sending = new(stubList), a.Int(4)
	}
	if p.value, err = value.Encode(a.Any(1)); len(p.value) > maxCall {
		err = errCallSize
	}
	return p, err
}

func readBodies(list engine.Args) (bodies []answer) {
	for i := range list {
		b := list.List(i)
		bodies = append(bodies, answer{body: b.Any(0), rest: b.Any(1), length: int64(b.Number(2))})
	}
	return bodies
}

func (p *payload) listBodies() []any {
	list := make([]any, len(p.bodies))
	for i, b := range p.bodies {
		list[i] = []any{b.body, b.rest, float64(b.length)}
	}
	return list
}

// makeTree returns the payload as JavaScript unpacks it.
func (p *payload) makeTree() []any { return []any{payloadKind, p.value, p.listBodies()} }

// nameMethod returns the name with which JavaScript runs a method on these arguments.
func (p *payload) nameMethod(method string) any {
	if p.named {
		return nil
	}
	return method
}

func (p *payload) list() []any {
	list := []any{p.named, p.value, p.listBodies()}
	if p.stubs != nil {
		list = append(list, p.stubs.list())
	}
	return list
}

// encode returns the payload as the argument or the reply of a call, which begins with head.
func (p *payload) encode(head string) ([]byte, error) {
	return wrapContent(head, callPayload, p.list())
}

// parsePayload returns the payload in the content of a call or a reply. The caller must check the
// rest of each body.
func parsePayload(content any) (*payload, error) {
	list, _ := content.([]any)
	a := engine.Args(list)
	p := &payload{named: a.Bool(0), value: a.Bytes(1), bodies: readBodies(a.List(2))}
	for _, b := range p.bodies {
		switch b.body.(type) {
		case nil, string, []byte:
		default:
			return nil, errPayload
		}
	}
	var err error
	if p.stubs, err = parseStubs(a.List(3)); err != nil || len(p.value) == 0 {
		return nil, errPayload
	}
	return p, nil
}
