package store

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"slices"
)

// member is the file MEMBER: what a node needs to find its cluster if its database does not open.
// It may lag behind the database by one watermark. That is safe, because a rebuilt directory runs
// no replica that it may have had before.
type member struct {
	Identity []byte            `json:"identity"`
	Records  map[string][]byte `json:"records"`
}

// noteRecord follows a change of a named record.
func (e *Engine) noteRecord(name string) {
	if slices.Contains(e.rescue.Records, name) {
		e.isMemberStale.Store(true)
	}
}

// saveMember brings the file up to date. Call it with watermarkMu held. After a failure, the next
// call tries again: the node can run without the file.
func (e *Engine) saveMember() {
	if len(e.rescue.Records) == 0 || !e.isMemberStale.Swap(false) {
		return
	}
	if e.writeMember() != nil {
		e.isMemberStale.Store(true)
	}
}

func (e *Engine) writeMember() error {
	m := member{Identity: appendIdentity(nil, e.Identity()), Records: map[string][]byte{}}
	for _, name := range e.rescue.Records {
		value, ok, err := e.Record(name)
		if IsUnreadable(err) { // or the file would miss all later changes of the other records
			var old map[string][]byte
			_, old, err = e.readMember()
			value, ok = old[name]
		}
		if err != nil {
			return err
		}
		if ok {
			m.Records[name] = value
		}
	}

	b, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return e.replaceFile(fileMember, binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli)))
}

func (e *Engine) readMember() (Identity, map[string][]byte, error) {
	b, err := e.readFile(fileMember)
	if err != nil {
		return Identity{}, nil, err
	}

	var m member
	end := len(b) - crc32.Size
	if end < 0 || crc32.Checksum(b[:end], castagnoli) != binary.BigEndian.Uint32(b[end:]) ||
		json.Unmarshal(b[:end], &m) != nil {
		return Identity{}, nil, errors.New("the file " + fileMember + " is damaged too")
	}
	id, err := decodeIdentity(m.Identity)
	return id, m.Records, err
}

// CanRebuild reports whether a start would find what it needs to rebuild the directory.
func (e *Engine) CanRebuild() bool {
	_, _, err := e.readMember()
	return err == nil
}
