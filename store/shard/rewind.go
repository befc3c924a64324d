package shard

import (
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/decode"
)

// Rewind is the record stored under a [RewindKey] while an object is closed and being rewound. It
// contains everything a new owner needs to finish the rewind, even if the cluster was restored in
// the meantime.
type Rewind struct {
	Cluster ring.ClusterID // the cluster that started the rewind; its backup holds the source
	Moment  string         // name of the restore point to rewind to
	From    string         // the source object's key, if it is another object in the class

	// Token and Number form the ticket with which the operator requested the rewind.
	Token  Token
	Number uint64

	// Undo names a restore point containing the object's complete state when it was closed. While
	// Undo is empty, the object's data is untouched. Once it is set, the data may be partly
	// rewritten.
	Undo string

	// Job names the class-wide rewind that closed the object, if any. Such a rewind has no ticket:
	// Token is the token under which the object was closed, and Number is 0.
	Job string

	// Promise is set only if the object's own code requested the rewind. It is the bookmark that
	// the code received for Undo. In this case the object closes only when its session ends.
	Promise string
	// Version is the version of the Worker that requested the rewind. The rewind counts as a write
	// by that version.
	Version string
}

// IsPending reports whether the object's code requested the rewind and its data is still untouched.
func (r Rewind) IsPending() bool { return r.Promise != "" && r.Undo == "" }

const (
	rewindFormat      = 1
	classRewindFormat = 2 // adds Job; needs ring.Format080
	promiseFormat     = 3 // adds Promise and Version instead; needs ring.Format080
)

// AppendRewind appends the encoding of r to b.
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

// DecodeRewind decodes a record encoded by [AppendRewind].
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

// Same reports whether two records describe the same rewind. It compares clusters too, because a
// restored cluster reissues the old cluster's tickets.
func (r Rewind) Same(o Rewind) bool {
	return r.Cluster == o.Cluster && r.Token == o.Token && r.Number == o.Number && r.Job == o.Job
}
