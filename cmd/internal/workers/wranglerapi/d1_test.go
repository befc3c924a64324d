package wranglerapi

import (
	"context"
	"net/http"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport"
)

func TestNoFailureOfSQLInvitesARetry(t *testing.T) {
	for _, err := range []error{transport.Refuse(transport.CodeBusy, "busy"), actor.ErrOverloaded,
		&actor.Error{Code: actor.CodeUnreachable, Outcome: actor.MayHaveRun},
		context.DeadlineExceeded} {
		if got := convertError(convertSQLError(err)); got.status != http.StatusBadRequest {
			t.Errorf("%v gets the status %d", err, got.status)
		}
	}
}
