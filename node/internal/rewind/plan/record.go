package plan

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/ringfence/ringfence/store/shard"
)

// Ticket returns the text with which a sender names a rewind. It has the moment, so that a relative
// time means the same in every request.
func Ticket(rec shard.Rewind) string {
	return fmt.Sprintf("%d.%d.%s", rec.Token, rec.Number, rec.Moment)
}

// maxTicket bounds a ticket's text. Its moment becomes part of a record.
const maxTicket = 128

// ParseTicket returns the parts of a record that Ticket has.
func ParseTicket(s string) (shard.Rewind, error) {
	if parts := strings.SplitN(s, ".", 3); len(parts) == 3 && len(s) <= maxTicket {
		token, badToken := strconv.ParseUint(parts[0], 10, 64)
		number, badNumber := strconv.ParseUint(parts[1], 10, 64)
		if badToken == nil && badNumber == nil && parts[2] != "" {
			return shard.Rewind{Token: shard.Token(token), Number: number, Moment: parts[2]}, nil
		}
	}
	return shard.Rewind{}, fmt.Errorf("invalid ticket %.100q: pass that of an earlier response", s)
}

// ErrNotEmpty means that the object which a rewind should fill has data.
var ErrNotEmpty = errors.New("the object to fill is not empty; choose another key, or delete it")

// Close returns the record with which a rewind closes an object. old is the one that it has, or
// nil.
//
// The undo of a half-written object stays. A new moment would have only the half, and nobody could
// get back what the object had. An undo in the backup of another cluster gets that cluster's ID,
// because this one may have a moment of the same name.
func Close(rec shard.Rewind, old *shard.Rewind) (shard.Rewind, error) {
	if old == nil {
		return rec, nil
	}
	if rec.From != "" {
		return rec, ErrNotEmpty
	}
	rec.Undo = UndoIn(rec, *old)
	return rec, nil
}

// UndoIn returns the undo of old, as the cluster of rec must name it.
func UndoIn(rec, old shard.Rewind) string {
	if old.Undo == "" || old.Cluster == rec.Cluster || old.Cluster.IsZero() ||
		strings.Contains(old.Undo, "/") {
		return old.Undo
	}
	return old.Cluster.String() + "/" + old.Undo
}
