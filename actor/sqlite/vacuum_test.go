package sqlite_test

import (
	"bytes"
	"context"
	"testing"
)

// A small deletion is stored as a difference, and the page under it still has the row.
func TestVacuumErasesDeletedRows(t *testing.T) {
	test := func(t *testing.T, o *object) {
		exec(t, o, `CREATE TABLE t (x)`)
		exec(t, o, `INSERT INTO t VALUES ('kept' || hex(randomblob(900))), ('deleted')`)
		exec(t, o, `DELETE FROM t WHERE rowid = 2`)
		exec(t, o, `VACUUM`)
		do(t, o, func(ctx context.Context, b *box) error {
			stored, err := b.db.ReadStored(ctx, 10)
			if !bytes.Contains(stored, []byte("kept")) || bytes.Contains(stored, []byte("deleted")) {
				t.Error("the stored pages lack the kept row, or have the deleted one")
			}
			return err
		})
		o.Evict()
		want(t, o, `SELECT length(x) n FROM t`, "map[n:1804]")
	}
	t.Run("in place", func(t *testing.T) { in(t, boxes(), test) })
	t.Run("on a draft", func(t *testing.T) { in(t, largeBoxes, test) })
}
