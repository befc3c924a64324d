package main

import (
	"context"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
)

// Note is one note.
type Note struct {
	ID      int64     `json:"id"` // 0 for a new note
	Title   string    `json:"title"`
	Body    string    `json:"body"`
	Changed time.Time `json:"changed"`
}

// schema lists the database's migrations. Add new ones at the end.
var schema = []string{
	`CREATE TABLE note (
		id      INTEGER PRIMARY KEY,
		title   TEXT NOT NULL CHECK (title <> ''),
		body    TEXT NOT NULL,
		changed DATETIME NOT NULL
	)`,
	// Search came later. Notebooks that had notes already are indexed when they next wake up.
	`CREATE VIRTUAL TABLE word USING fts5 (title, body, content = note, content_rowid = id);
	CREATE TRIGGER note_new AFTER INSERT ON note BEGIN
		INSERT INTO word (rowid, title, body) VALUES (new.id, new.title, new.body);
	END;
	CREATE TRIGGER note_gone AFTER DELETE ON note BEGIN
		INSERT INTO word (word, rowid, title, body) VALUES ('delete', old.id, old.title, old.body);
	END;
	CREATE TRIGGER note_changed AFTER UPDATE ON note BEGIN
		INSERT INTO word (word, rowid, title, body) VALUES ('delete', old.id, old.title, old.body);
		INSERT INTO word (rowid, title, body) VALUES (new.id, new.title, new.body);
	END;
	INSERT INTO word (word) VALUES ('rebuild')`,
}

// Notebook is the class.
type Notebook struct{ db *sqlite.DB }

func newNotebook(ctx context.Context, s *actor.State) (*Notebook, error) {
	db, err := sqlite.Open(ctx, s, schema...)
	return &Notebook{db}, err
}

// Save stores a note and returns its ID. The caller gets that when the note is durable.
func (b *Notebook) Save(ctx context.Context, n Note) (int64, error) {
	if n.Title = strings.TrimSpace(n.Title); n.Title == "" {
		return 0, actor.Fail("untitled", "give the note a title")
	}
	if n.ID == 0 {
		r, err := b.db.Exec(ctx, `INSERT INTO note (title, body, changed) VALUES (?, ?, ?)`,
			n.Title, n.Body, time.Now())
		return r.LastInsertID, err
	}
	r, err := b.db.Exec(ctx, `UPDATE note SET title = ?, body = ?, changed = ? WHERE id = ?`,
		n.Title, n.Body, time.Now(), n.ID)
	if err == nil && r.RowsAffected == 0 {
		err = actor.Fail("no-note", "there is no note %d", n.ID)
	}
	return n.ID, err
}

// Delete removes a note. A missing note is not an error.
func (b *Notebook) Delete(ctx context.Context, id int64) error {
	_, err := b.db.Exec(ctx, `DELETE FROM note WHERE id = ?`, id)
	return err
}

// Find returns the notes that have all words, the best matches first. The last word may be
// unfinished. Without words it returns the notes that were changed last.
func (b *Notebook) Find(ctx context.Context, words string) ([]Note, error) {
	if query := match(words); query != "" {
		return sqlite.All[Note](ctx, b.db, `
			SELECT note.* FROM word JOIN note ON note.id = word.rowid
			WHERE word MATCH ? ORDER BY word.rank LIMIT 50`, query)
	}
	return sqlite.All[Note](ctx, b.db, `SELECT * FROM note ORDER BY changed DESC LIMIT 50`)
}

// match turns user input into an FTS5 query. In quotes, nothing has a special meaning.
func match(words string) string {
	fields := strings.Fields(strings.ReplaceAll(words, `"`, " "))
	if len(fields) == 0 {
		return ""
	}
	return `"` + strings.Join(fields, `" "`) + `"*`
}
