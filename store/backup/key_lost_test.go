package backup

import (
	"errors"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
)

func TestLostKeyCostsOnlyItsOwnRestorePoints(t *testing.T) {
	const keep = 48 * time.Hour
	m := newModel(t, 1, keep)
	lost := newKeyText(t)
	old := newKeyText(t)
	next := newKeyText(t)
	m.writeWith(2, lost)
	m.writeWith(1, lost, old) // in a rolling restart, the key changes under one writer
	m.must(m.w.UseKey(KeysOf(m.w.bucket).IDs()[1]))
	for range 3 {
		m.round(m.w, time.Minute, true)
		m.storeBases(m.w)
	}
	at := m.moments[len(m.moments)-1].Time
	m.writeWith(2, next, old)
	m.must(m.restoreWith(When{time: at}, next, old))
	_, err := m.openWith(next, old).Summary(t.Context())
	wantText(t, err, "work without it")

	for round := range 6 {
		m.write(3)
		m.round(m.w, 12*time.Hour, true)
		m.storeBases(m.w)
		if err := m.w.Tidy(t.Context()); round < 4 && !errors.Is(err, ErrKey) ||
			round >= 4 && err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		for _, x := range m.moments {
			if m.moments[len(m.moments)-1].Time.Sub(x.Time) <= keep && round >= 2 {
				m.must(m.restoreWith(When{name: x.Name}, next, old, lost))
			}
		}
	}
	r, err := m.openWith(next, old).Verify(t.Context(), t.TempDir(), nil)
	if err != nil || len(r.Faults) > 0 {
		t.Error(r, err)
	}
}

func TestEncryptedBackupBesideAnotherIsNotOverlooked(t *testing.T) {
	m, key := newModel(t, 1, 0), newKeyText(t)
	m.writeWith(2, key)
	begin := func(cfg WriterConfig, o Origin) (err error) {
		cfg.Settings.Cluster = ring.ClusterID{2}
		m.w, err = NewWriter(t.Context(), cfg)
		m.must(err)
		return m.w.CheckSource(t.Context(), o)
	}
	restored := Origin{Restored: true, Cluster: modelCluster.String()}
	if err := begin(m.config(), restored); !errors.Is(err, ErrKey) {
		t.Errorf("a restored cluster without a key: %v", err)
	}
	m.must(begin(m.configWith(key), restored))
	m.must(begin(newModel(t, 1, 0).config(), restored))
	m.must(begin(m.config(), Origin{Empty: true}))
	m.round(m.w, time.Second, true)
	_, err := Choose(t.Context(), m.bucket, "")
	wantText(t, err, "encrypted with key")
}
