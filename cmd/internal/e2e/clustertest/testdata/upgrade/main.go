// Upgrade is the program of TestUpgrade, which builds it with this tree and with the last release.
package main

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/cmd"
	_ "github.com/ringfence/ringfence/cmd/workers"
)

func main() {
	cmd.Main(stock.Counter(), actor.Define("Ledger", NewLedger), flow.Define("Order", 1, order))
}

// Ledger is an object with a database.
type Ledger struct {
	s  *actor.State
	db *sqlite.DB
}

func NewLedger(ctx context.Context, s *actor.State) (*Ledger, error) {
	db, err := sqlite.Open(ctx, s, `CREATE TABLE entry (at TEXT, note TEXT)`)
	return &Ledger{s, db}, err
}

// Add stores a row, increments a counter by a message, and returns the number of rows.
func (l *Ledger) Add(ctx context.Context, counter string) (int, error) {
	_, err := l.db.Exec(ctx, `INSERT INTO entry VALUES (?, ?)`, time.Now(), rand.Text())
	if err == nil {
		err = l.s.Send(ctx, actor.ID{Class: "Counter", Key: counter}, "Increment", 1)
	}
	if err != nil {
		return 0, err
	}
	return l.Count(ctx)
}

func (l *Ledger) Count(ctx context.Context) (int, error) {
	return sqlite.One[int](ctx, l.db, `SELECT count(*) FROM entry`)
}

// order increments a counter before a signal, and again after it.
func order(f *flow.Flow, counter string) error {
	id := actor.ID{Class: "Counter", Key: counter}
	if err := f.Call("begin", id, "Increment", 1, nil); err != nil {
		return err
	}
	var paid string
	if err := f.Wait("paid", time.Hour, &paid); err != nil {
		return err
	}
	return f.Call("end", id, "Increment", 1, nil)
}
