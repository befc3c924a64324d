package sqlite

import (
	"context"

	"github.com/ringfence/ringfence/actor/internal/private"
	"github.com/ringfence/ringfence/actor/internal/sqlmode"
)

// These types implement the interfaces of package sqlmode, which describes their methods.
type (
	mode       DB
	scriptMode Script

	modeSlot       = private.Slot[sqlmode.DB]
	scriptModeSlot = private.Slot[sqlmode.Script]
)

func (m *mode) AllowQuotedText() { m.quotedText = true }

func (m *mode) AllowPragmas() {
	db := (*DB)(m)
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.settings == nil || len(db.settings) > 0 {
		db.close()
		db.settings = settings{}
	}
}

func (m *mode) ActAsConnection() {
	db := (*DB)(m)
	db.mu.Lock()
	defer db.mu.Unlock()
	db.plain = true
	db.sessions = sessions{}
}

func (m *mode) Checkpoint(ctx context.Context) error {
	db := (*DB)(m)
	ctx = context.WithoutCancel(ctx)
	if _, err := db.readHead(ctx); err != nil {
		return err
	}
	db.mu.Lock()
	defer db.mu.Unlock()
	defer db.ended.Add(1)
	defer db.host.Untimed(ctx)()
	return db.fold(ctx)
}

func (s *scriptMode) AllowMissingParents() {
	s.db.mu.Lock()
	defer s.db.mu.Unlock()
	s.partial = true
}

func (s *scriptMode) AllowOrphansInNewTables() {
	s.db.mu.Lock()
	defer s.db.mu.Unlock()
	s.restores = true
}
