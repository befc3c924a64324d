package post

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/store/shard"
)

func samples() [][]byte {
	e := Envelope{From: object("S", 1), Seq: Seq{7, 300}, After: Seq{5, 1}, Again: true,
		Message: Message{To: object("R", 2), Method: "M", ReplyTo: "R", Tag: "t", Arg: []byte{1}}}
	record, head := e.encode()
	f := retry.Failure{}.After(1000, "no", 0)
	return [][]byte{e.Encode(), record, head, Receipts{}.With(&e).Encode(),
		f.Append([]byte{format}), []byte("0-12-3"), Number{1, e.Seq}.key(),
		appendEnvelope(appendEnvelope([]byte{bundleFormat}, e.Encode()), e.Encode()),
		e.Seq.append(e.After.append([]byte{pagedFormat}))}
}

// decodeAll gives b to each decoder. What one accepts must be the same after another encoding.
func decodeAll(t *testing.T, b []byte) {
	same := func(x, again any, err error) {
		if err != nil || !reflect.DeepEqual(x, again) {
			t.Fatalf("%x is %+v, and then %+v, %v", b, x, again, err)
		}
	}
	if e, err := DecodeEnvelope(b); err == nil {
		again, err := DecodeEnvelope(e.Encode())
		same(e, again, err)
	}
	if r, err := DecodeReceipts(b); err == nil {
		again, err := DecodeReceipts(r.Encode())
		same(r, again, err)
		r.With(&Envelope{Seq: Seq{1, 1}}).Has(Seq{1, 1})
	}
	if all, err := Unpack(b); err == nil && (len(all) == 0 || len(all) > maxBundle) {
		t.Fatalf("%x is a bundle of %d", b, len(all))
	}
	book := Book{state{"k": b, "k\x00\x00": samples()[3]}, []byte("k"), 2}
	_, _ = book.Has(Seq{6, 1})
	_, _ = book.Add(&Envelope{After: Seq{4, 1}, Seq: Seq{9, 1}})
	if n, err := ParseNumber(string(b)); err == nil {
		again, err := ParseNumber(n.String())
		same(n, again, err)
	}
	ref := Ref{object("S", 1), Number{Seq: Seq{1, 1}}}
	RefOf(ref.From, PartRetry+string(b))
	good := samples()[1]
	for _, records := range []map[string][]byte{{string(ref.key()): b}, {string(b): good},
		{string(ref.key()): good, string(ref.key()) + "\x01": b}} {
		s := state{}
		for name, value := range records {
			s[string(recordKey(ref.From, []byte(name)))] = value
			if reflect.DeepEqual(value, good) {
				value = samples()[2]
			}
			s[string(shard.PostKey("S", "1", []byte(name)))] = value
		}
		_ = Each(s, ref.From, Number{}, func(*Waiting) bool { return true })
		if o, err := Open(Origin{}, 2, s); err == nil {
			o.Next()
		}
	}
}

func FuzzDecoders(f *testing.F) {
	for _, b := range samples() {
		f.Add(b)
	}
	f.Fuzz(decodeAll)
}

func TestDecodersOnDamagedRecords(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 48))
	for _, good := range samples() {
		for range 100 {
			b := slices.Clone(good)
			b[rng.IntN(len(b))] = byte(rng.Uint32())
			decodeAll(t, b)
			decodeAll(t, b[:rng.IntN(len(b))])
		}
	}
}
