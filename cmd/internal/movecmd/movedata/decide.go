package movedata

import (
	"slices"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
)

// Verdict says what an upload does with an item.
type Verdict int

// The verdicts.
const (
	Equal    Verdict = iota // the cluster has it
	Write                   // the cluster gets it; an absent item is deleted
	Keep                    // it has arrived, and only the cluster has changed it since
	Deleted                 // the cluster has deleted it, and the old home has changed it
	Conflict                // the cluster has data that no upload has put there
)

// Decide returns the verdict for an item. want is the old home's version, and have the cluster's.
//
// An upload overwrites only what an upload has written. People repeat it after visitors have begun
// to use the cluster, such as to give an object its name. It would otherwise undo their writes, and
// bring back what they have deleted.
func Decide(want, have Fingerprint, h *movedir.History, replace bool) Verdict {
	switch wanted, had := want.Digest(), have.Digest(); {
	case wanted == had:
		return Equal
	case replace || slices.Contains(h.Sent, had):
		return Write
	case wanted == h.Arrived:
		return Keep
	case have.HasData:
		return Conflict
	case strings.HasSuffix(h.Arrived, dataMark) && want.HasData && h.Refused != wanted:
		return Deleted
	}
	return Write
}

// DecideLive is Decide for a cluster in which the Worker is live. It only adds.
//
// An item that the cluster has not changed may yet be in use there. The old home does not see that
// use, so it may expire the item, and an upload would then delete it.
func DecideLive(want, have Fingerprint, h *movedir.History) Verdict {
	verdict := Decide(want, have, h, false)
	isFirstData := want.HasData && !have.HasData && h.Arrived == ""
	switch {
	case verdict != Write:
		return verdict
	case strings.HasSuffix(h.Arrived, dataMark) && !have.HasData:
		return Deleted
	case have.IsAbsent() || isFirstData:
		return Write
	}
	return Conflict
}

// NoteSent records that an upload is about to store an item. It must be saved first, or the next
// upload would take the item for a visitor's.
func NoteSent(h *movedir.History, want Fingerprint, upload string) {
	wanted := want.Digest()
	h.Sent = append(slices.DeleteFunc(h.Sent, func(d string) bool { return d == wanted }), wanted)
	h.Upload = upload
}

// NoteArrived records that the cluster has, or has had, the item with a digest. It reports whether
// that is news.
func NoteArrived(h *movedir.History, digest string) bool {
	isNews := h.Arrived != digest || len(h.Sent) != 1 || h.Upload != "" || h.Renamed != "" ||
		h.Refused != ""
	*h = movedir.History{Sent: []string{digest}, Arrived: digest}
	return isNews
}
