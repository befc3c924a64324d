//go:build linux && slow

package nemesis

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/client"
)

const (
	bankAccounts = 1600 // more than SQLite's first cache holds
	bankVouchers = 400
	callLimit    = 20 * time.Second
)

// bank is the callers' side of one bank. See books for its model.
type bank struct {
	kind, key string // kind is a class, or D1
	cl        *client.Client
	nodes     []*process
	tally     *tally
	ids       atomic.Int64

	mu    sync.Mutex
	calls []bankCall
	floor int
}

func (b *bank) String() string { return b.kind + "/" + b.key }

// send runs an event. JavaScript objects are called through their Worker, and also directly,
// because only that tells whether a call did not run.
func (b *bank) send(e bankEvent) (answer []entry, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), callLimit)
	defer cancel()
	defer b.tally.count(b.kind, time.Now(), &err)

	if strings.HasPrefix(b.kind, "Go") || b.kind != "D1" && rand.IntN(2) == 0 {
		return actor.Call[[]entry](ctx, b.cl.Object(b.kind, b.key), "Run", e)
	}
	body, err := json.Marshal(e)
	if err != nil {
		return nil, err
	}
	reply, err := anyOf(b.nodes).visit(ctx, http.MethodPost, "/"+b.String(), string(body))
	if err != nil {
		return nil, err
	}
	return answer, json.Unmarshal([]byte(reply), &answer)
}

func anyOf[T any](all []T) T { return all[rand.IntN(len(all))] }

// call runs an event, and records it.
func (b *bank) call(steps []step, careless bool) ([]entry, error) {
	b.mu.Lock()
	c := bankCall{Steps: steps, Floor: b.floor}
	b.mu.Unlock()

	answer, err := b.send(newBankEvent(steps, careless))
	c.Answer = answer
	if err != nil {
		c.Fail = err.Error()
	}
	if e, ok := errors.AsType[*actor.Error](err); ok {
		c.Outcome = e.Outcome
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	b.calls = append(b.calls, c)
	if err == nil && len(answer) > 0 {
		b.floor = max(b.floor, answer[0].ID)
	}
	return answer, err
}

func (b *bank) write(careless bool, steps ...step) error {
	note := step{Do: stepNote, Table: journal, Value: int(b.ids.Add(1))}
	_, err := b.call(append([]step{note}, steps...), careless)
	return err
}

func (b *bank) read(careless bool, table string, from, end int) ([]entry, error) {
	list := step{Do: stepList, Table: table, ID: from, End: end}
	return b.call([]step{{Do: stepAt, Table: journal}, list}, careless)
}

// fill opens the accounts and issues the vouchers. The model copes with repeated events.
func (b *bank) fill(repeat func(func() error) error) error {
	err := repeat(func() error {
		_, err := b.send(bankEvent{Steps: []step{}, SQL: bankSchema()})
		return err
	})
	if err != nil {
		return err
	}

	for table, size := range map[string]int{accounts: bankAccounts, vouchers: bankVouchers} {
		for first := 0; first < size; first += 100 {
			var steps []step
			for id := first; id < first+100; id++ {
				steps = append(steps, step{Do: stepAdd, Table: table, ID: id, Value: 1000 + id})
			}
			if err := repeat(func() error { return b.write(false, steps...) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// work makes one random call. Its failure is recorded, and is no violation.
func (b *bank) work() {
	careless, amount := rand.IntN(3) == 0, 1+rand.IntN(50)
	debit := step{Do: stepAdd, Table: accounts, ID: rand.IntN(bankAccounts), Value: -amount}
	credit := step{Do: stepAdd, Table: accounts, ID: rand.IntN(bankAccounts), Value: amount}
	voucher := rand.IntN(bankVouchers)

	switch n := rand.IntN(100); {
	case n < 45:
		_ = b.write(careless, debit, credit)
	case n < 65:
		_ = b.write(careless, step{Do: stepDrop, Table: vouchers, ID: voucher}, credit)
	case n < 85:
		_ = b.write(careless, debit, step{Do: stepAdd, Table: vouchers, ID: voucher, Value: amount})
	case n < 98:
		_, _ = b.read(careless, accounts, debit.ID, debit.ID+16)
	default: // fills SQLite's cache, so that later reads reuse the memory of other pages
		_, _ = b.read(careless, accounts, 0, bankAccounts/2)
	}
}

// check reads all tables, and then checks all calls.
func (b *bank) check(repeat func(func() error) error) error {
	var last []entry
	for _, table := range []string{accounts, vouchers, journal} {
		err := repeat(func() (err error) {
			last, err = b.read(false, table, 0, 1e9-1)
			return err
		})
		if err != nil || len(last) == 0 {
			return fmt.Errorf("cannot read the %s at the end: %v", table, err)
		}
	}
	return checkBank(b.calls, last[1:])
}
