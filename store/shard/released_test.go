package shard

import (
	"encoding/hex"
	"reflect"
	"testing"
)

// TestReleasedForm compares the encoding of log entries and fences with commit 74cef54's. Nodes
// running two versions share a log and must reach the same verdicts, so each version must read what
// the other writes, and write identical bytes.
func TestReleasedForm(t *testing.T) {
	h := Holder{Replica: 5, Node: 600, Boot: 70000}
	writes := []Write{{Key: []byte("k"), Value: []byte("value")}, {Key: []byte("d"), Delete: true},
		{Key: []byte("a"), End: []byte("b"), Delete: true}}
	batch := AppendBatchHead(nil, 300, 9, 2)
	for i := range writes {
		batch = AppendWrite(batch, &writes[i])
	}
	acquire := Acquire{Prev: 300, Term: 4, Epoch: 2, Holder: h}
	for _, c := range []struct {
		form    string
		written []byte
		command Command
	}{
		{"01ac02040205d804f0a204", AppendAcquire(nil, acquire),
			Command{Kind: KindAcquire, Acquire: acquire}},
		{"03ac0209", AppendRelease(nil, 300, 9), Command{Kind: KindRelease, Token: 300, Seq: 9}},
		{"02ac02090201016b0576616c75650201640301610162", batch, Command{Kind: KindBatch, Token: 300,
			Seq: 9, Count: 2, Writes: writes}},
	} {
		var got Command
		if err := DecodeCommand(unhex(t, c.form), &got); err != nil ||
			!reflect.DeepEqual(got, c.command) {
			t.Errorf("%s is read as %+v, %v; want %+v", c.form, got, err, c.command)
		}
		if hex.EncodeToString(c.written) != c.form {
			t.Errorf("%+v is written as %x, and was %s", c.command, c.written, c.form)
		}
	}
	const form = "01ac0209020405d804f0a20401"
	f := Fence{Token: 300, Seq: 9, Epoch: 2, Term: 4, Holder: h, Released: true}
	if got, err := DecodeFence(unhex(t, form)); err != nil || got != f ||
		hex.EncodeToString(AppendFence(nil, f)) != form {
		t.Errorf("%s is read as %+v, %v, and written as %x", form, got, err, AppendFence(nil, f))
	}
}

func unhex(t *testing.T, s string) []byte {
	b, err := hex.DecodeString(s)
	if err != nil {
		t.Fatal(err)
	}
	return b
}
