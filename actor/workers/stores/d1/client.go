package d1

import (
	"context"
	"errors"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores"
)

// Run runs statements on a database as one transaction.
func Run(ctx context.Context, db actor.Ref, batch ...Statement) (results []Result, err error) {
	if isReadOnly(batch) {
		err = stores.Read(ctx, db, "Query", batch, &results)
	} else {
		err = stores.Change(ctx, db, "Execute", batch, &results)
	}
	return results, simplifyError(err)
}

// RunText splits a text into statements, and runs them as Run does.
func RunText(ctx context.Context, db actor.Ref, text string) ([]Result, error) {
	var batch []Statement
	for s, err := range readStatements(strings.NewReader(text)) {
		if err != nil {
			return nil, err
		}
		batch = append(batch, Statement{SQL: s.SQL})
	}
	return Run(ctx, db, batch...)
}

// refusal is a failure that the database has explained. It needs no words about the call.
type refusal struct{ code, text string }

func (r refusal) Error() string { return r.text }

func simplifyError(err error) error {
	if e, ok := errors.AsType[*actor.Error](err); ok && e.App != "" {
		return refusal{e.App, e.Message}
	}
	return err
}

func hasCode(err error, code string) bool {
	r, ok := errors.AsType[refusal](err)
	return ok && r.code == code
}
