package shard

import (
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/decode"
)

// Rewind is the record under a RewindKey: its object is closed, and is being put back. It has all
// that a new owner needs to finish that, even in a cluster that was restored meanwhile.
type Rewind struct {
	Cluster ring.ClusterID // has begun the rewind; the source is in its backup
	Moment  string         // the name of the source
	From    string         // the key of the source, if that is another object of the class

	// Token and Number are the ticket with which the operator has asked for the rewind.
	Token  Token
	Number uint64

	// Undo is the name of a moment with all that the object had when it was closed. While it is
	// empty, the object's data is untouched. Once it is set, the data may be half written.
	Undo string

	// Job names the rewind of a class that has closed the object, if any. That has no ticket: Token
	// is the one under which the object was closed, and Number is 0.
	Job string

	// Promise is empty unless the object's own code has asked for the rewind. Then it is the
	// bookmark that the code was given for Undo, and the object closes only when its session ends.
	Promise string
	// Version is that of the Worker whose code has asked. The rewind counts as its write.
	Version string
}

// IsPending reports whether the object's code has asked for the rewind, and its data is untouched.
func (r Rewind) IsPending() bool { return r.Promise != "" && r.Undo == "" }

const (
	rewindFormat      = 1
	classRewindFormat = 2 // adds Job; needs ring.Format080
	promiseFormat     = 3 // adds Promise and Version instead; needs ring.Format080
)

// AppendRewind appends the stored form of a record.
func AppendRewind(b []byte, r Rewind) []byte {
	format, texts := byte(rewindFormat), []string{r.Moment, r.From, r.Undo}
	if r.Job != "" {
		format, texts = classRewindFormat, append(texts, r.Job)
	} else if r.Promise != "" {
		format, texts = promiseFormat, append(texts, r.Promise, r.Version)
	}

	b = append(append(b, format), r.Cluster[:]...)
	b = appendUvarints(b, uint64(r.Token), r.Number)
	for _, s := range texts {
		b = appendBytes(b, []byte(s))
	}
	return b
}

// DecodeRewind decodes what AppendRewind made.
func DecodeRewind(b []byte) (Rewind, error) {
	var r Rewind
	d := decode.Reader{Rest: b}
	format := byte(rewindFormat)
	if len(b) > 0 && (b[0] == classRewindFormat || b[0] == promiseFormat) {
		format = b[0]
	}
	d.Format(format)
	copy(r.Cluster[:], d.Take(uint64(len(r.Cluster))))
	r.Token, r.Number = Token(d.Uvarint()), d.Uvarint()
	r.Moment, r.From, r.Undo = string(d.Bytes()), string(d.Bytes()), string(d.Bytes())
	switch format {
	case classRewindFormat:
		r.Job = string(d.Bytes())
	case promiseFormat:
		r.Promise = string(d.Bytes())
		r.Version = string(d.Bytes())
	}
	if err := d.End("the record of a rewind"); err != nil {
		return Rewind{}, err
	}
	return r, nil
}

// Same reports whether two records are of the same rewind. A restored cluster gives out the tickets
// of the old one again.
func (r Rewind) Same(o Rewind) bool {
	return r.Cluster == o.Cluster && r.Token == o.Token && r.Number == o.Number && r.Job == o.Job
}
