package libraries

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"testing"
	"time"

	"github.com/jmoiron/sqlx"
	gormsqlite "gorm.io/driver/sqlite"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/sqlite/libraries/authors"
)

//go:embed schema.sql
var schema string

// shelf uses one database through all three libraries, each as README.md says.
type shelf struct {
	queries *authors.Queries
	sqlx    *sqlx.DB
	gorm    *gorm.DB
}

func newShelf(ctx context.Context, s *actor.State) (*shelf, error) {
	db, err := sqlite.Open(ctx, s, schema)
	if err != nil {
		return nil, err
	}
	orm, err := gorm.Open(gormsqlite.New(gormsqlite.Config{Conn: db.Std()}),
		&gorm.Config{Logger: logger.Discard})
	return &shelf{authors.New(db.Std()), sqlx.NewDb(db.Std(), "sqlite3"), orm}, err
}

// events runs each function as an event of one object, which leaves memory in between.
func events(t *testing.T, all ...func(ctx context.Context, s *shelf) error) {
	t.Helper()
	o := actortest.New[*shelf](t, actor.Define("Shelf", newShelf), "k")
	for i, fn := range all {
		if err := o.Inside(t.Context(), func(ctx context.Context, s *shelf) error {
			return fn(sqlite.Context(ctx), s)
		}); err != nil {
			t.Fatalf("event %d: %v", i+1, err)
		}
		o.Evict()
	}
}

func TestSqlc(t *testing.T) {
	var ada authors.Author
	events(t, func(ctx context.Context, s *shelf) (err error) {
		ada, err = s.queries.Add(ctx, authors.AddParams{Name: "ada"})
		if _, twice := s.queries.Add(ctx, authors.AddParams{Name: "ada"}); !errors.Is(twice,
			sqlite.ConstraintUnique) {
			t.Errorf("the same name again: %v", twice)
		}
		return err
	}, func(ctx context.Context, s *shelf) error {
		tx, err := s.sqlx.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		n, err := s.queries.WithTx(tx).Rename(ctx, authors.RenameParams{ID: ada.ID, Name: "bob"})
		if n != 1 {
			t.Errorf("%d rows were renamed", n)
		}
		return cmp.Or(err, tx.Rollback())
	}, func(ctx context.Context, s *shelf) error {
		got, err := s.queries.JoinedSince(ctx, ada.Joined)
		if len(got) != 1 || got[0] != ada {
			t.Errorf("got %+v, want %+v", got, ada)
		}
		return err
	})
}

func TestSqlx(t *testing.T) {
	type author struct {
		Name   string
		Joined time.Time
	}
	ada := author{"ada", time.Date(2030, 5, 6, 7, 8, 9, 5, time.UTC)}
	events(t, func(ctx context.Context, s *shelf) error {
		tx, err := s.sqlx.BeginTxx(ctx, nil)
		if err != nil {
			return err
		}
		_, err = tx.NamedExecContext(ctx,
			`INSERT INTO author (name, joined) VALUES (:name, :joined)`,
			[]author{ada, {Name: "bob"}})
		return cmp.Or(err, tx.Commit())
	}, func(ctx context.Context, s *shelf) error {
		query, args, err := sqlx.In(`SELECT name, joined FROM author WHERE name IN (?)`,
			[]string{"ada", "eve"})
		if err != nil {
			return err
		}
		var got []author
		err = s.sqlx.SelectContext(ctx, &got, query, args...)
		if len(got) != 1 || got[0] != ada {
			t.Errorf("got %+v", got)
		}
		return err
	})
}

type (
	Owner struct {
		gorm.Model
		Name string
		Pets []Pet `gorm:"constraint:OnDelete:CASCADE"`
	}
	Pet struct {
		ID, OwnerID uint
		Name        string
	}
	// strictOwner is the next release's Owner. GORM rebuilds the table for it.
	strictOwner struct {
		gorm.Model
		Name string `gorm:"unique"`
	}
)

func (strictOwner) TableName() string { return "owners" }

func TestGORM(t *testing.T) {
	errUndo := errors.New("undo")
	events(t, func(ctx context.Context, s *shelf) error {
		db := s.gorm.WithContext(ctx)
		return cmp.Or(db.AutoMigrate(&Owner{}, &Pet{}),
			db.Create(&Owner{Name: "ada", Pets: []Pet{{Name: "rex"}, {Name: "tom"}}}).Error)
	}, func(ctx context.Context, s *shelf) error {
		db := s.gorm.WithContext(ctx)
		if err := db.Transaction(func(tx *gorm.DB) error {
			return cmp.Or(tx.Create(&Owner{Name: "bob"}).Error, errUndo)
		}); !errors.Is(err, errUndo) {
			t.Errorf("a transaction that fails: %v", err)
		}
		err := db.Transaction(func(tx *gorm.DB) error {
			_ = tx.Transaction(func(tx *gorm.DB) error {
				return cmp.Or(tx.Create(&Owner{Name: "eve"}).Error, errUndo)
			})
			return tx.Transaction(func(tx *gorm.DB) error {
				return tx.Delete(&Pet{}, "name = ?",
					"tom").Error
			})
		})
		if err := db.AutoMigrate(&strictOwner{}); !errors.Is(err, sqlite.ConstraintForeignKey) {
			t.Errorf("a rebuild that would delete the pets: %v", err)
		}
		return cmp.Or(err, db.Exec(`PRAGMA foreign_keys = OFF`).Error,
			db.AutoMigrate(&strictOwner{}),
			db.Exec(`PRAGMA foreign_keys = ON`).Error)
	}, func(ctx context.Context, s *shelf) error {
		var got []Owner
		err := s.gorm.WithContext(ctx).Preload("Pets").Find(&got).Error
		if len(got) != 1 || len(got[0].Pets) != 1 || time.Since(got[0].CreatedAt) > time.Hour {
			t.Errorf("got %+v", got)
		}
		if s.gorm.WithContext(ctx).Exec(`INSERT INTO owners (name) VALUES ('ada')`).Error == nil {
			t.Error("the table was not rebuilt")
		}
		return err
	})
}
