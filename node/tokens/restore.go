package tokens

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/vault"
)

// StorageKey returns the key under which a shard stores the list.
func StorageKey() []byte { return vault.FormatKey(vault.Cluster, listKey) }

// Restored is the list of a restored cluster.
type Restored struct {
	List   *List    // without hashes and keys
	Ended  []string // the tokens and certificates that were revoked after the restore point
	Stored []byte   // the new value of StorageKey; nil if the restored one stays
}

// ApplyRevocations ends all in a restored list that later lists have ended. Otherwise going back
// to an earlier state would let a leaked token in again. The arguments are values of StorageKey,
// and may be empty.
func ApplyRevocations(restored []byte, later [][]byte, now time.Time) (*Restored, error) {
	entry, l, err := decodeStored(restored)
	if err != nil {
		return nil, err
	}

	var out Restored
	for _, b := range later {
		e, newer, err := decodeStored(b)
		if err != nil {
			return nil, err
		}
		if ended := l.endAsIn(newer, now); len(ended) > 0 {
			out.Ended = append(out.Ended, ended...)
			l.Revision = max(l.Revision, newer.Revision)
			entry = e
		}
	}
	out.List = l.Redact()
	if len(out.Ended) == 0 {
		return &out, nil
	}

	if entry.Value, err = json.Marshal(l); err != nil {
		return nil, err
	}
	out.Stored, err = vault.EncodeEntry(entry)
	return &out, err
}

func decodeStored(b []byte) (*vault.Entry, *List, error) {
	if len(b) == 0 {
		return nil, new(List), nil
	}
	e, err := vault.DecodeEntry(b)
	if err != nil {
		return nil, nil, err
	}
	l, err := decodeList(e.Value)
	return e, l, err
}

// endAsIn ends the tokens and certificates that a newer list has ended, and describes them.
func (l *List) endAsIn(newer *List, now time.Time) (ended []string) {
	// A full list forgets the oldest tokens that have ended.
	forgets := count(newer.Tokens, func(t Token) bool { return t.FindState(now) != StateValid }) >=
		MaxTokens

	l.Tokens = slices.Clone(l.Tokens)
	for i := range l.Tokens {
		t := &l.Tokens[i]
		switch then := newer.find(t.ID); {
		case !t.Revoked.IsZero():
			continue
		case then == nil && forgets:
			t.Revoked = now
		case then != nil && !then.Revoked.IsZero():
			t.Revoked = then.Revoked
		case then != nil && t.Key == nil && then.Key != nil:
			t.Key, t.Used = then.Key, then.Used
		default:
			continue
		}
		ended = append(ended, fmt.Sprintf("the token %s (%s)", t.Name, t.Role))
	}

	for _, r := range newer.Revoked {
		if !l.isRevoked(r.Certificate) {
			l.Revoked = append(slices.Clone(l.Revoked), r)
			ended = append(ended, "the certificate "+r.Certificate)
		}
	}
	return ended
}
