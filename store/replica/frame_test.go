package replica

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/replica/group"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

func sampleFrame(t testing.TB) []byte {
	b := []byte{frameVersion}
	for g, m := range []*raftpb.Message{
		{Type: raftpb.MsgHeartbeat.Enum(), From: proto.Uint64(1), To: proto.Uint64(2),
			Term: proto.Uint64(3), Context: []byte("ctx")},
		{Type: raftpb.MsgApp.Enum(), From: proto.Uint64(1), To: proto.Uint64(2),
			Term: proto.Uint64(3), Index: proto.Uint64(7),
			Entries: []*raftpb.Entry{{Index: proto.Uint64(8), Term: proto.Uint64(3),
				Data: []byte("data")}}},
	} {
		var err error
		if b, err = appendMessage(b, 5, m); err != nil {
			t.Fatal(g, err)
		}
	}
	b = appendPing(b, 9, &group.Ping{From: 7, To: 8, Term: 300, Number: 1})
	b = appendPing(b, 9, &group.Ping{Kind: group.PingPromise, From: 8, To: 7, Term: 300, Number: 1})
	return b
}

func TestFrameCodec(t *testing.T) {
	msgs, err := decodeFrame(nil, sampleFrame(t))
	if err != nil || len(msgs) != 4 || msgs[0].Group != 5 ||
		string(msgs[0].Message.GetContext()) != "ctx" ||
		string(msgs[1].Message.GetEntries()[0].GetData()) != "data" || msgs[2].Message != nil ||
		msgs[2].Group != 9 ||
		msgs[2].Ping != (group.Ping{From: 7, To: 8, Term: 300, Number: 1}) ||
		msgs[3].Ping != (group.Ping{Kind: group.PingPromise, From: 8, To: 7, Term: 300,
			Number: 1}) {
		t.Fatalf("%v, %v", msgs, err)
	}
}

// TestMessageCodec: to Raft, a decoded message equals the encoded one.
func TestMessageCodec(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 7))
	number := func() *uint64 { return proto.Uint64(rng.Uint64() >> rng.IntN(64)) }
	kinds := []raftpb.MessageType{raftpb.MsgApp, raftpb.MsgAppResp, raftpb.MsgVote,
		raftpb.MsgVoteResp, raftpb.MsgPreVote, raftpb.MsgPreVoteResp,
		raftpb.MsgHeartbeat, raftpb.MsgHeartbeatResp, raftpb.MsgTimeoutNow}
	for range slowtest.Pick(60, 500) {
		m := &raftpb.Message{Type: kinds[rng.IntN(len(kinds))].Enum(), From: number(), To: number(),
			Term: number(), LogTerm: number(), Index: number(), Commit: number()}
		*m.From |= 1
		*m.To |= 1
		*m.Term = *m.Term>>2 | 1
		*m.Index >>= 1
		if rng.IntN(2) == 0 {
			m.Reject, m.RejectHint = proto.Bool(true), number()
		}
		if rng.IntN(2) == 0 {
			m.Context = make([]byte, rng.IntN(40))
		}
		for i := range rng.IntN(5) {
			e := &raftpb.Entry{Index: proto.Uint64(m.GetIndex() + 1 + uint64(i)),
				Term: proto.Uint64(1 + rng.Uint64N(m.GetTerm())), Data: make([]byte, rng.IntN(300))}
			if rng.IntN(3) == 0 {
				e.Type = raftpb.EntryType(1 + rng.IntN(2)).Enum()
			}
			m.Entries = append(m.Entries, e)
		}
		b, err := appendRaft(nil, m)
		if err != nil {
			t.Fatal(err)
		}
		got, rest, err := decodeRaft(append(b, 1, 2, 3))
		if err != nil || string(rest) != "\x01\x02\x03" || !sameMessage(got, m) {
			t.Fatalf("%v became %v with % x left: %v", m, got, rest, err)
		}
		clear(b)
		if !sameMessage(got, m) {
			t.Fatal("the message does not own its bytes")
		}
		for cut := range b {
			if _, _, err := decodeRaft(b[:cut]); err == nil {
				t.Fatalf("%d of %d bytes were accepted", cut, len(b))
			}
		}
	}
}

// sameMessage compares messages as Raft reads them: a missing number is 0, and missing bytes are
// empty.
func sameMessage(a, b *raftpb.Message) bool {
	if a.GetType() != b.GetType() || a.GetFrom() != b.GetFrom() || a.GetTo() != b.GetTo() ||
		a.GetTerm() != b.GetTerm() || a.GetLogTerm() != b.GetLogTerm() ||
		a.GetIndex() != b.GetIndex() || a.GetCommit() != b.GetCommit() ||
		a.GetReject() != b.GetReject() || a.GetRejectHint() != b.GetRejectHint() ||
		!bytes.Equal(a.GetContext(), b.GetContext()) {
		return false
	}
	return slices.EqualFunc(a.GetEntries(), b.GetEntries(), func(x, y *raftpb.Entry) bool {
		return x.GetIndex() == y.GetIndex() && x.GetTerm() == y.GetTerm() &&
			x.GetType() == y.GetType() && bytes.Equal(x.GetData(), y.GetData()) &&
			entrySize(x) == entrySize(&raftpb.Entry{Type: y.Type, Index: y.Index, Term: y.Term,
				Data: x.Data})
	})
}

// TestFrameRefuses: Raft trusts its local messages, so none may come from another node.
func TestFrameRefuses(t *testing.T) {
	for want, m := range map[string]*raftpb.Message{
		"MsgStorageAppendResp must not": {Type: raftpb.MsgStorageAppendResp.Enum(),
			From: proto.Uint64(1), To: proto.Uint64(2), Term: proto.Uint64(1)},
		"type MsgHup must": {Type: raftpb.MsgHup.Enum(), From: proto.Uint64(1),
			To: proto.Uint64(2), Term: proto.Uint64(1)},
		"type MsgSnap must": {Type: raftpb.MsgSnap.Enum(), From: proto.Uint64(1),
			To: proto.Uint64(2), Term: proto.Uint64(1)},
		"unexpected snapshot or": {Type: raftpb.MsgApp.Enum(), From: proto.Uint64(1),
			To: proto.Uint64(2), Term: proto.Uint64(1), Snapshot: &raftpb.Snapshot{}},
		"entries are out of order": {Type: raftpb.MsgApp.Enum(), From: proto.Uint64(1),
			To: proto.Uint64(2), Term: proto.Uint64(1),
			Entries: []*raftpb.Entry{{Index: proto.Uint64(9), Term: proto.Uint64(1)}}},
	} {
		before := []byte{frameVersion, 1}
		if b, err := appendMessage(before, 1, m); err == nil ||
			!strings.Contains(err.Error(), want) || !bytes.Equal(b, before) {
			t.Errorf("got %x, %v, want an error with %q", b, err, want)
		}
	}
	message := func(kind, flags byte, more ...byte) []byte {
		return append([]byte{frameVersion, 8, kind, flags}, more...)
	}
	for what, b := range map[string][]byte{
		"nothing": nil, "an older version": {frameVersion - 1},
		"a newer version": {frameVersion + 1, 8}, "half a group": {frameVersion, 200},
		"no message":       {frameVersion, 8},
		"a local type":     message(byte(raftpb.MsgHup), 0, 1, 2, 3, 0, 0, 0),
		"a local answer":   message(byte(raftpb.MsgStorageAppendResp), 0, 1, 2, 3, 0, 0, 0),
		"a snapshot":       message(byte(raftpb.MsgSnap), 0, 1, 2, 3, 0, 0, 0),
		"an unknown flag":  message(byte(raftpb.MsgApp), flagsKnown+1, 1, 2, 3, 0, 0, 0),
		"no sender":        message(byte(raftpb.MsgApp), 0, 0, 2, 3, 0, 0, 0),
		"no receiver":      message(byte(raftpb.MsgApp), 0, 1, 0, 3, 0, 0, 0),
		"no term":          message(byte(raftpb.MsgApp), 0, 1, 2, 0, 0, 0, 0),
		"no entries":       message(byte(raftpb.MsgApp), flagEntries, 1, 2, 3, 0, 0, 0, 0),
		"too many entries": message(byte(raftpb.MsgApp), flagEntries, 1, 2, 3, 0, 0, 0, 2, 0, 0),
		"an entry of term 0": message(byte(raftpb.MsgApp), flagEntries, 1, 2, 3, 0, 0, 0, 1, 3<<2,
			0),
		"an entry's type": message(byte(raftpb.MsgApp), flagEntries, 1, 2, 3, 0, 0, 0, 1, 3, 0),
		"half an entry":   message(byte(raftpb.MsgApp), flagEntries, 1, 2, 3, 0, 0, 0, 1, 0, 1),
		"indices that end": append(append(message(byte(raftpb.MsgApp), flagEntries, 1, 2, 3, 0),
			binary.AppendUvarint(nil, math.MaxUint64)...), 0, 1, 0, 0),
		"a ping without kind": {frameVersion, 13, 1, 1, 1, 1}, "another": {frameVersion, 15, 1, 1,
			1, 1}, "half a ping": {frameVersion, 9, 1, 1, 1},
		"a ping with a zero": {frameVersion, 9, 1, 1, 0, 1},
	} {
		if _, err := decodeFrame(nil, b); err == nil {
			t.Errorf("%s: % x was accepted", what, b)
		}
	}
}

// decodeFrame appends the messages of a connection's first frame to out.
func decodeFrame(out []GroupMessage, b []byte) ([]GroupMessage, error) {
	r := received{msgs: out}
	err := r.decodeFrame(new(assemblers), b)
	return r.msgs, err
}

func FuzzDecodeFrame(f *testing.F) {
	f.Add(sampleFrame(f))
	f.Add(piecedFrame(f))
	f.Fuzz(func(t *testing.T, b []byte) {
		bounded(t, len(b), protoTimes, func() { _, _ = decodeFrame(nil, b) })
		msgs, err := decodeFrame(nil, b)
		if err != nil {
			return
		}
		again := []byte{b[0]}
		for _, m := range msgs {
			if m.Message == nil {
				again = appendPing(again, m.Group, &m.Ping)
				continue
			}
			if again, err = appendMessage(again, m.Group, m.Message); err != nil {
				t.Fatal(err)
			}
		}
		if len(msgs) == 0 {
			return
		}
		back, err := decodeFrame(nil, again)
		if err != nil || len(back) != len(msgs) {
			t.Fatalf("%d messages became %d: %v", len(msgs), len(back), err)
		}
		for i := range msgs {
			if msgs[i].Group != back[i].Group || msgs[i].Ping != back[i].Ping ||
				(msgs[i].Message == nil) != (back[i].Message == nil) ||
				msgs[i].Message != nil && !sameMessage(msgs[i].Message, back[i].Message) {
				t.Fatalf("%v became %v", msgs[i], back[i])
			}
		}
	})
}

func FuzzDecodeChunk(f *testing.F) {
	f.Add([]byte{chunkVersion, 1, 2, 3, chunkData, 1, 'k', 1, 'v'})
	f.Fuzz(func(t *testing.T, b []byte) {
		bounded(t, len(b), 1, func() { _, _ = decodeChunk(b) })
		if c, err := decodeChunk(b); err == nil && (c.kind < chunkBegin || c.kind > chunkPart) {
			t.Fatal(c)
		}
		_, _, _ = group.SplitSnapshotData(b)
	})
}

// TestReleasedFrame compares the form of frames with that of commit 74cef54.
func TestReleasedFrame(t *testing.T) {
	const form = "0328030f0102ac02030706050363747801040464617461490708ac0201"
	m := &raftpb.Message{Type: raftpb.MsgApp.Enum(), From: proto.Uint64(1), To: proto.Uint64(2),
		Term: proto.Uint64(300), Index: proto.Uint64(7),
		LogTerm: proto.Uint64(3), Commit: proto.Uint64(6), Context: []byte("ctx"),
		Reject: proto.Bool(true), RejectHint: proto.Uint64(5),
		Entries: []*raftpb.Entry{{Index: proto.Uint64(8), Term: proto.Uint64(299),
			Data: []byte("data")}}}
	ping := group.Ping{From: 7, To: 8, Term: 300, Number: 1}
	b, err := appendMessage([]byte{frameVersion}, 5, m)
	noErr(t, err)
	if b = appendPing(b, 9, &ping); hex.EncodeToString(b) != form {
		t.Errorf("written as %x", b)
	}
	got, err := decodeFrame(nil, b)
	if err != nil || len(got) != 2 || got[0].Group != 5 || !sameMessage(got[0].Message, m) ||
		got[1].Group != 9 || got[1].Ping != ping {
		t.Errorf("read as %+v, %v", got, err)
	}
}
