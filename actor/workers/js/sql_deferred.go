package js

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// Deferred foreign keys are checked where workerd commits: at the end of a step, or of the
// outermost storage.transaction. Package deferral has the rules.

// commitDeferred ends the step's SQLite transaction, if it has one. The code was told that its
// statements have succeeded, so an error must reset the object.
func (s *step) commitDeferred() error {
	if !s.in.usesSQL || s.sc.inTx {
		return nil
	}
	err := s.in.object.deferred.Commit(s.ctx)
	if err == nil {
		return nil
	}
	why := "its SQL transaction has failed"
	if errors.Is(err, sqlite.Constraint) {
		why = "the application left the database in a state where constraints were violated"
	}
	return fmt.Errorf("%s because %s: %s", textRolledBack, why,
		s.in.iso.version.redactor.Replace(inTermsOfJS(sqlFailure(err)).Error()))
}

const textRolledBack = "Durable Object was reset and rolled back to its last known good state"

// transact runs body in a transaction of the storage, whose rollback also undoes the statements
// that SQLite has not committed. If checksKeys is set, a violated foreign key rolls it back. So does
// an error of body, or its call of undo, after which its writes are outside the transaction.
func (o *object) transact(ctx context.Context, checksKeys bool,
	body func(ctx context.Context, undo func() error) error) error {
	saved := o.deferred != nil && o.deferred.Enter(ctx)
	size, isOpen := o.keySize, true
	leave := func(keeps bool) {
		if !keeps {
			o.keySize.rollBack(size)
		}
		if o.deferred != nil {
			o.deferred.Leave(ctx, saved, keeps)
		}
		isOpen = false
	}

	err := o.state.Storage().Transaction(ctx, func(ctx context.Context, tx *actor.Tx) error {
		err := body(ctx, func() error {
			o.keepRows(ctx)
			err := tx.Rollback()
			if err == nil {
				leave(false)
			}
			return err
		})
		if err == nil && isOpen && checksKeys && o.deferred != nil {
			err = inTermsOfJS(sqlFailure(o.deferred.Commit(ctx)))
		}
		if err != nil {
			o.keepRows(ctx)
		}
		return err
	})
	if isOpen {
		leave(err == nil)
	}
	return err
}

func (s *step) deleteAll(engine.Args) (any, error) {
	s.in.object.keepRows(s.ctx)
	s.in.facets.Load().endAll(errFacetDeleted)
	remove := func() error {
		err := s.in.object.keepChain(s.ctx,
			func() error { return s.storage().DeleteAll(s.deleteAllContext()) })
		if err != nil {
			return err
		}
		s.in.object.keySize.isMeasured = false
		return s.in.object.keepOldID(s.ctx)
	}
	s.implicit.Open = false
	o := s.in.object
	if o.db == nil {
		return nil, remove()
	}
	if err := o.deferred.DeleteAll(remove); err != nil {
		return nil, err
	}
	o.reconnect()
	return nil, nil
}
