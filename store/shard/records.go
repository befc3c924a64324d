package shard

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// A Record describes one kind of record that the host keeps about an object.
type Record struct {
	Number byte
	Name   string
	Traits Trait
}

// A Trait is a set of [Record] properties. A record matches a set if it has every property in the
// set.
type Trait uint16

// Record properties.
const (
	Listed    Trait = 1 << iota // its presence means that the object exists
	Exported                    // included in exports and imports
	Versioned                   // application state, so it needs a state version
	Cleared                     // removed by DeleteAll
	Expires                     // removed by expiry and by an operator's deletion
	Rewound                     // replaced by a rewind
	CopiedAs                    // copied by a rewind into another object
	Restored                    // kept by a restore
	Fires                       // dropped by a restore without alarms
	Small                       // all its keys fit in memory, and the host handles them directly
	Work                        // handled by package work or post, along with its shard-wide keys
	Uses                        // looked up only if the class has a UsesKey
	Post                        // concerns messages, which would run twice if it were rewound

	userData = Listed | Exported | Expires | Rewound | Restored
)

// records lists everything an object consists of besides its storage, sorted by record number.
var records = []Record{
	{MetaAlarm, "alarm", Small | userData | Versioned | Cleared | Fires},
	{MetaReply, "idempotency keys", Small | userData | CopiedAs},
	{MetaSize, "size", Small | Listed | Cleared | Expires | Restored},
	{MetaState, "state version", Small | userData | Cleared | CopiedAs},
	{MetaSockets, "WebSockets", Small | Listed | Expires},       // on this cluster's gateways
	{MetaRestored, "time of the last rewind", Small | Restored}, // the next must be later
	{MetaExpiry, "expiry", Work | Uses | userData | Fires},
	{MetaHold, "hold", Work | Expires | Restored | Fires},
	// Not CopiedAs, or Find would return the copy too, like a duplicate order or auction.
	{MetaIndexes, "index entries", Work | Uses | userData | Versioned | Cleared},
	{MetaSchedules, "schedules", Work | Uses | userData | Versioned | Cleared | Fires},
	{MetaMessages, "waiting messages", Work | Post | Listed | Exported | Restored | Fires},
	{MetaReceipts, "receipts", Work | Post | Expires | Restored}, // expire a week later
	{MetaFolding, "unfolded event", Small | Listed | Expires | Restored},
	// These outlive an expiry, so they are not Listed. A sweep removes them.
	{MetaHashes, "older idempotency keys", Work | Exported | Rewound | CopiedAs | Restored},
	{MetaSweep, "sweep of older keys", Work | Restored},
	// Not Exported or CopiedAs, because the recorded version did not write the copy.
	{MetaWriter, "last writer", Small | Expires | Rewound | Restored},
	{MetaUndos, "undo points", Small}, // they refer to this cluster's backup
	{MetaPages, "pages", userData | Versioned | Cleared | CopiedAs},
	// Each key in it has the traits of the nested activation's own record.
	{MetaNested, "facets", userData | Versioned | Cleared | CopiedAs},
}

// ErrUnknownRecord is returned by every data tool that meets a record it cannot read. Other keys
// may depend on the record, so either copying or dropping it could produce a state that never
// existed.
var ErrUnknownRecord = errors.New("the record is of an unknown kind or form, and may come from " +
	"a newer version; run the version that wrote it")

// RecordOf returns the kind of record stored under key, which must begin with a [MetaKey]. It
// returns [ErrUnknownRecord] for an unknown kind. For a nested activation's key, it returns that
// activation's record; see [IsNestedRecord].
func RecordOf(key []byte) (Record, error) {
	if i := recordIndex(key); i >= 0 {
		return records[i], nil
	}
	return Record{}, fmt.Errorf("cannot read %.200s: %w", DescribeKey(key), ErrUnknownRecord)
}

func recordIndex(key []byte) int {
	number, _, ok := splitRecord(key)
	return slices.IndexFunc(records, func(r Record) bool { return ok && r.Number == number })
}

// IsRecord reports whether key belongs to a known record with the given traits.
func IsRecord(key []byte, with Trait) bool {
	i := recordIndex(key)
	return i >= 0 && records[i].Traits&with == with
}

// RecordRanges returns, in key order, the ranges covering an object's records with the given
// traits.
func RecordRanges(class, key string, with Trait) (ranges []ObjectRange) {
	for _, r := range records {
		if r.Traits&with == with {
			ranges = append(ranges, PrefixRange(MetaKey(class, key, r.Number)))
		}
		if n := len(ranges) - 1; n > 0 && slices.Equal(ranges[n-1].End, ranges[n].Start) {
			ranges[n-1].End, ranges = ranges[n].End, ranges[:n]
		}
	}
	return ranges
}

// HasRecords reports whether an object has any record with the given traits, reading one key of
// each kind. It returns [ErrUnknownRecord] if any of the object's records is unknown.
func HasRecords(r Reader, class, key string, with Trait) (has bool, err error) {
	prefix := RecordPrefix(class, key)
	in := PrefixRange(prefix)
	for more := true; more && err == nil; {
		var number byte
		more = false
		failed := r.Scan(in.Start, in.End, false, func(k, _ []byte) bool {
			if _, err = RecordOf(k); err == nil && len(k) > len(prefix) {
				number = k[len(prefix)]
				has = has || IsRecord(k[:len(prefix)+1], with)
				more = number != MetaNested
			}
			return false
		})
		in.Start, err = PrefixEnd(MetaKey(class, key, number)), cmp.Or(failed, err)
	}
	return has, err
}

// CheckRecords returns [ErrUnknownRecord] if any of an object's records is unknown.
func CheckRecords(r Reader, class, key string) error {
	_, err := HasRecords(r, class, key, 0)
	return err
}
