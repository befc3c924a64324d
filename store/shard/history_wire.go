package shard

import (
	"encoding/binary"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/decode"
)

// ReplicaHistory is what one replica has recorded about its group.
type ReplicaHistory struct {
	Node        ring.NodeID
	Replica     ring.ReplicaID
	Head        HistoryHead
	Tenures     []Tenure     // ended tenures, ascending, without gaps
	Checkpoints []Checkpoint // ascending, without gaps
	Recent      []Print      // for the newest entries, ascending; may be empty
}

// AppendReplicaHistory appends the wire encoding of r, which consists of numbers and
// length-prefixed rows.
func AppendReplicaHistory(b []byte, r *ReplicaHistory) []byte {
	b = appendUvarints(append(b, historyFormat), uint64(r.Node), uint64(r.Replica))
	b = appendBytes(b, AppendHistoryHead(nil, &r.Head))
	b = binary.AppendUvarint(b, uint64(len(r.Tenures)))
	var row []byte
	for i := range r.Tenures {
		row = appendTenure(row[:0], &r.Tenures[i])
		b = appendBytes(b, row)
	}
	b = binary.AppendUvarint(b, uint64(len(r.Checkpoints)))
	for i := range r.Checkpoints {
		row = AppendCheckpoint(row[:0], &r.Checkpoints[i])
		b = appendBytes(b, row)
	}
	b = binary.AppendUvarint(b, uint64(len(r.Recent)))
	for i := range r.Recent {
		b = appendPrint(b, &r.Recent[i])
	}
	return b
}

// DecodeReplicaHistory decodes a replica's history. It is safe on untrusted input, and allocates
// less than 8*len(b) bytes.
func DecodeReplicaHistory(b []byte) (r ReplicaHistory, err error) {
	d := decode.Reader{Rest: b}
	d.Format(historyFormat)
	r.Node, r.Replica = ring.NodeID(d.Uvarint()), ring.ReplicaID(d.Uvarint())
	head := d.Bytes()
	if d.Err == nil {
		r.Head, d.Err = DecodeHistoryHead(head)
	}
	const leastTenure, leastCheckpoint, leastPrint = 39, 21, 18 // minimum encoded sizes
	r.Tenures = make([]Tenure, 0, d.Count("tenures", HistoryTenures, leastTenure))
	for range cap(r.Tenures) {
		row := decode.Reader{Rest: d.Bytes()}
		t := readTenure(&row)
		if err := row.End("tenure"); err != nil {
			d.Fail("%w", err)
			break
		}
		r.Tenures = append(r.Tenures, t)
	}
	r.Checkpoints = make([]Checkpoint, 0,
		d.Count("checkpoints", HistoryCheckpoints, leastCheckpoint))
	for range cap(r.Checkpoints) {
		c, err := DecodeCheckpoint(d.Bytes())
		if err != nil {
			d.Fail("%w", err)
			break
		}
		r.Checkpoints = append(r.Checkpoints, c)
	}
	r.Recent = make([]Print, 0, d.Count("prints", historyRecent, leastPrint))
	for range cap(r.Recent) {
		r.Recent = append(r.Recent, readPrint(&d))
	}
	return r, d.End("history")
}
