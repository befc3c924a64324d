package sqlite

import "github.com/ncruces/go-sqlite3"

// blobScans remembers which columns contain blobs, so that a search by prefix scans its table once
// and not each time. A hook notes the blobs that are written later. Whatever changes rows without
// the hook, such as a rollback or a change of the schema, must forget the results: otherwise LIKE
// would miss rows.
type blobScans struct {
	results []blobScan
	reloads uint64 // of the file, when the results were last used
}

type blobScan struct {
	blobProbe
	found bool // it stays set when the blobs are deleted, which costs only time
}

// knownBlobs reports whether a column contains blobs, if that is known without a scan.
func (e *engine) knownBlobs(p blobProbe) (found, known bool, err error) {
	if !p.scans {
		found, err = e.hasRow(p.query)
		return found, true, err
	}

	if n := e.file.Reloads(); n != e.blobs.reloads {
		e.forgetBlobs()
		e.blobs.reloads = n
	}
	for _, s := range e.blobs.results {
		if s.column == p.column {
			return s.found, true, nil
		}
	}
	return false, false, nil
}

func (e *engine) scanForBlobs(p blobProbe) (bool, error) {
	found, err := e.hasRow(p.query)
	if err != nil {
		return false, err
	}

	e.blobs.results = append(e.blobs.results, blobScan{p, found})
	e.conn.PreUpdateHook(e.blobs.noteWrite)
	return found, nil
}

func (b *blobScans) noteWrite(row sqlite3.PreUpdateData) {
	for i, s := range b.results {
		if !s.found && s.table == row.Table && row.Op != sqlite3.AUTH_DELETE {
			value, err := row.New(s.place) // fails for a virtual column
			b.results[i].found = err != nil || value.Type() == sqlite3.BLOB
		}
	}
}

func (e *engine) forgetBlobs() {
	if e.blobs.results != nil {
		e.blobs.results = nil
		e.conn.PreUpdateHook(nil)
	}
}
