package shard

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Record is a kind of record about an object.
type Record struct {
	Number byte
	Name   string
	Traits Trait
}

// Trait is a set of properties of a Record. A record matches a set if it has all of them.
type Trait uint16

// The traits.
const (
	Listed    Trait = 1 << iota // an object that has it exists
	Exported                    // export and import carry it
	Versioned                   // it is state of the class's code, so it needs a state version
	Cleared                     // DeleteAll removes it
	Expires                     // expiry removes it, and so does an operator's deletion
	Rewound                     // a rewind replaces it
	CopiedAs                    // a rewind into another object copies it
	Restored                    // a restore keeps it
	Fires                       // a restore without alarms drops it
	Small                       // all its keys fit into memory, and the host handles them itself
	Work                        // package work or post handles it, with the keys that repeat it
	Uses                        // the host looks for it only if the class has a UsesKey
	Post                        // it is about messages, which would run twice if it were rewound

	userData = Listed | Exported | Expires | Rewound | Restored
)

// records says what an object consists of besides its storage, in the order of the numbers.
var records = []Record{
	{MetaAlarm, "alarm", Small | userData | Versioned | Cleared | Fires},
	{MetaReply, "idempotency keys", Small | userData | CopiedAs},
	{MetaSize, "size", Small | Listed | Cleared | Expires | Restored},
	{MetaState, "state version", Small | userData | Cleared | CopiedAs},
	{MetaSockets, "WebSockets", Small | Listed | Expires},       // of this cluster's gateways
	{MetaRestored, "time of the last rewind", Small | Restored}, // the next one must be later
	{MetaExpiry, "expiry", Work | Uses | userData | Fires},
	{MetaHold, "hold", Work | Expires | Restored | Fires},
	// Not CopiedAs: Find would return the copy too, as if it were a second order or auction.
	{MetaIndexes, "index entries", Work | Uses | userData | Versioned | Cleared},
	{MetaSchedules, "schedules", Work | Uses | userData | Versioned | Cleared | Fires},
	{MetaMessages, "waiting messages", Work | Post | Listed | Exported | Restored | Fires},
	{MetaReceipts, "receipts", Work | Post | Expires | Restored}, // a week after the rest
	{MetaFolding, "unfolded event", Small | Listed | Expires | Restored},
	// They outlive an expiry, so they are not Listed. A sweep removes them.
	{MetaHashes, "older idempotency keys", Work | Exported | Rewound | CopiedAs | Restored},
	{MetaSweep, "sweep of older keys", Work | Restored},
	// Not Exported or CopiedAs: the version has not written the copy.
	{MetaWriter, "last writer", Small | Expires | Rewound | Restored},
	{MetaUndos, "undo points", Small}, // of this cluster's backup
	{MetaPages, "pages", userData | Versioned | Cleared | CopiedAs},
}

// ErrUnknownRecord is the answer of every data tool to a record that it cannot read. Other keys may
// depend on the record, so both copying and dropping it could make a state that never existed.
var ErrUnknownRecord = errors.New("the record is of an unknown kind or form, and may come from " +
	"a newer version; run the version that wrote it")

// RecordOf returns the kind of a key that begins with a MetaKey, or ErrUnknownRecord.
func RecordOf(key []byte) (Record, error) {
	if i := findRow(key); i >= 0 {
		return records[i], nil
	}
	return Record{}, fmt.Errorf("cannot read %.200s: %w", DescribeKey(key), ErrUnknownRecord)
}

func findRow(key []byte) int {
	number, _, ok := splitRecord(key)
	return slices.IndexFunc(records, func(r Record) bool { return ok && r.Number == number })
}

// IsRecord reports whether key is that of a known record with the traits.
func IsRecord(key []byte, with Trait) bool {
	i := findRow(key)
	return i >= 0 && records[i].Traits&with == with
}

// RecordRanges returns the ranges of an object's records with the traits, in order.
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

// HasRecords reports whether an object has a record with the traits. It returns ErrUnknownRecord if
// any record of the object is unknown. It reads one key of each kind.
func HasRecords(r Reader, class, key string, with Trait) (has bool, err error) {
	in := PrefixRange(appendObject(nil, kindMeta, class, key))
	for more := true; more && err == nil; {
		var rec Record
		more = false
		failed := r.Scan(in.Start, in.End, false, func(k, _ []byte) bool {
			rec, err = RecordOf(k)
			has, more = has || IsRecord(k, with), true
			return false
		})
		in.Start, err = PrefixEnd(MetaKey(class, key, rec.Number)), cmp.Or(failed, err)
	}
	return has, err
}

// CheckRecords returns ErrUnknownRecord if an object has a record of an unknown kind.
func CheckRecords(r Reader, class, key string) error {
	_, err := HasRecords(r, class, key, 0)
	return err
}
