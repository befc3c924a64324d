package backup

import (
	"slices"
	"testing"
	"time"
)

// dropKey makes the writer store the files that a forger would: they fit, but are unencrypted.
func (m *model) dropKey() {
	head := *m.w.head
	head.key = nil
	m.w.head, m.w.key = &head, nil
}

func (m *model) hasPlainNote(w When, keys ...string) bool {
	m.t.Helper()
	p, got, err := restore(m.t.Context(), m.openWith(keys...), w)
	m.must(err)
	m.must(m.differs(p, got))
	return slices.Contains(p.Notes, plainNote)
}

func TestPlainFilesBeforeEncryptedOnesRestoreWithANote(t *testing.T) {
	m, key := newModel(t, 1, 0), newKeyText(t)
	m.writeWith(2)
	if m.hasPlainNote(When{}) || !m.hasPlainNote(When{}, key) {
		t.Error("want a note only with a key")
	}
	p, err := m.openWith(key).Find(t.Context(), When{})
	m.must(err)
	mark := p.Mark()

	m.writeWith(0, key)
	m.round(m.w, time.Second, true)
	if !m.hasPlainNote(When{}, key) {
		t.Error("no note about unencrypted bases")
	}
	m.writeWith(2, key)
	if m.hasPlainNote(When{}, key) || !m.hasPlainNote(When{time: p.Time}, key) {
		t.Error("want a note only before the key")
	}
	if p, err := FindSince(t.Context(), m.configWith(key).Bucket, &mark, When{}); p == nil {
		t.Errorf("a follower does not reach the encrypted files: %v", err)
	}
}

func TestPlainLogAfterEncryptedOneIsRefused(t *testing.T) {
	m, key := newModel(t, 1, 0), newKeyText(t)
	m.writeWith(2, key)
	p, err := m.openWith(key).Find(t.Context(), When{})
	m.must(err)
	mark := p.Mark()
	m.dropKey()
	for range 2 {
		m.write(10)
		m.round(m.w, time.Second, true)
	}

	t.Run("restore", func(t *testing.T) { wantText(t, m.restoreWith(When{}, key), "may be forged") })
	t.Run("follow", func(t *testing.T) {
		_, err := FindSince(t.Context(), m.configWith(key).Bucket, &mark, When{})
		wantText(t, err, "may be forged")
	})
	t.Run("verify", func(t *testing.T) {
		r, _ := m.openWith(key).Verify(t.Context(), t.TempDir(), nil)
		wantText(t, r.Faults, "may be forged")
	})

	// Nothing is stranded.
	last := m.moments[len(m.moments)-1]
	if m.hasPlainNote(When{name: p.Name}, key) || !m.hasPlainNote(When{name: last.Name}, key) {
		t.Error("want a note only for the unencrypted restore point")
	}
}

func TestPlainFilesAmongEncryptedOnesAreDamage(t *testing.T) {
	m, key := newModel(t, 1, 0), newKeyText(t)
	m.writeWith(2, key)
	head := m.w.head
	m.dropKey()
	m.write(10)
	m.w.Full()
	m.round(m.w, time.Second, true)
	m.storeBases(m.w)
	forged := m.moments[len(m.moments)-1]
	m.w.head.key, m.w.head.Log.KeySince, m.w.key = head.key, head.Log.KeySince, head.key
	m.write(10)
	m.round(m.w, time.Second, true)

	wantText(t, m.restoreWith(When{name: forged.Name}, key), "may be forged")
	p, err := m.openWith(key).Find(t.Context(), When{})
	m.must(err)
	wantText(t, p.Notes, indexName+" is damaged", "may be forged")
}
