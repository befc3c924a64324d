package transport

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
)

type socketBody struct {
	in     any
	bytes  []byte
	decode func([]byte) (any, error)
}

func socketBodies() map[string]socketBody {
	state := SocketState{Socket: 7, Version: 300, Tags: []string{"a", "b"},
		Attachment: []byte{1, 2}}
	sub := Subscribe{Class: "Room", Key: "lobby", Gateway: 1 << 60, Try: 2, Seen: 9, Stream: 3,
		Ended: true,
		Clean: true, Sockets: []SocketState{state, {Socket: 8}}}
	seen := Seen{Part: 4, Over: true, Stream: 3, Socket: 7, Answered: 1 << 41, Clock: 1 << 42}
	part := Part{Number: 10, Stream: 4, Lost: true, Actions: []SocketAction{
		{Kind: SocketText, Sockets: []uint64{1, 2, 300}, Data: []byte("hi")},
		{Kind: SocketClose, Sockets: []uint64{1}, Data: []byte("bye"), Code: 4000},
		{Kind: SocketKeep, State: &state}}}
	end := End{Reason: EndMoved, Clean: true, Node: 77, Text: "why"}
	return map[string]socketBody{
		"subscribe": {sub, AppendSubscribe(nil, &sub), func(b []byte) (any, error) {
			var v Subscribe
			err := DecodeSubscribe(b, &v)
			return v, err
		}},
		"seen": {seen, AppendSeen(nil, &seen), func(b []byte) (any, error) {
			var v Seen
			err := DecodeSeen(b, &v)
			return v, err
		}},
		"part": {part, AppendPart(nil, &part), func(b []byte) (any, error) {
			var v Part
			err := DecodePart(b, &v)
			return v, err
		}},
		"end": {end, AppendEnd(nil, &end), func(b []byte) (any, error) {
			var v End
			err := DecodeEnd(b, &v)
			return v, err
		}},
	}
}

func TestSocketBodies(t *testing.T) {
	for name, s := range socketBodies() {
		got, err := s.decode(s.bytes)
		if err != nil || !same(got, s.in) {
			t.Errorf("%s: %v\ngot  %+v\nwant %+v", name, err, got, s.in)
		}
		for i := range s.bytes {
			if _, err := s.decode(s.bytes[:i]); err == nil {
				t.Errorf("%s cut at %d was accepted", name, i)
			}
		}
		longer := append(bytes.Clone(s.bytes), 0xa3, 'n', 'e', 'w')
		longer[0]++
		if got, err := s.decode(longer); err != nil || !same(got, s.in) {
			t.Errorf("%s with a field of a newer version: %v", name, err)
		}
	}
}

// same ignores the difference between nil and empty bytes.
func same(a, b any) bool {
	norm := func(v any) any {
		if p, ok := v.(Part); ok {
			p.Actions = append([]SocketAction(nil), p.Actions...)
			for i := range p.Actions {
				if len(p.Actions[i].Data) == 0 {
					p.Actions[i].Data = nil
				}
			}
			return p
		}
		if s, ok := v.(Subscribe); ok {
			s.Sockets = append([]SocketState(nil), s.Sockets...)
			for i := range s.Sockets {
				if len(s.Sockets[i].Attachment) == 0 {
					s.Sockets[i].Attachment = nil
				}
			}
			return s
		}
		return v
	}
	return reflect.DeepEqual(norm(a), norm(b))
}

// TestSocketRecordsGrow: a newer version adds a field to an action and to a socket's state.
func TestSocketRecordsGrow(t *testing.T) {
	b := []byte{0x94, 1, 0, 0, 0x92, // two actions
		0x96, 1, 0x91, 5, 0xc4, 0, 0, 0x95, 5, 0, 0x90, 0xc4, 0, 0x92, 1, 0x91, 2, 0xa1, 'x',
		0x94, 2, 0x91, 6, 0xc4, 0, 0}
	var p Part
	if err := DecodePart(b, &p); err != nil || len(p.Actions) != 2 ||
		p.Actions[1].Sockets[0] != 6 ||
		p.Actions[0].State.Socket != 5 {
		t.Errorf("%+v, %v", p, err)
	}
}

func TestSocketBodiesRefuse(t *testing.T) {
	tags := Subscribe{Sockets: []SocketState{{Tags: make([]string, MaxSocketTags+1)}}}
	tag := Subscribe{Sockets: []SocketState{{Tags: []string{strings.Repeat("x", MaxSocketTag+1)}}}}
	big := Subscribe{Sockets: []SocketState{{Attachment: make([]byte, MaxWideAttachment+1)}}}
	for name, s := range map[string]*Subscribe{"tags": &tags, "tag": &tag, "attachment": &big} {
		if err := DecodeSubscribe(AppendSubscribe(nil, s), new(Subscribe)); err == nil {
			t.Errorf("%s above the limit: no error", name)
		}
	}
}
