package wranglerapi

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

func TestFullIntakeAsksToTryAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := newIntake()
		reserve := func(ctx context.Context, length int64) error {
			r := httptest.NewRequestWithContext(ctx, "PUT", "/", nil)
			r.ContentLength = length
			return in.reserve(&request{Request: r}, maxForm)
		}
		first, end := context.WithCancel(t.Context())
		defer end()
		for range intakeBytes / maxForm {
			if err := reserve(first, -1); err != nil {
				t.Fatal(err)
			}
		}
		began := time.Now()
		err := reserve(t.Context(), 1)
		if err == nil || convertError(err).status != http.StatusServiceUnavailable ||
			time.Since(began) != intakeWait {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
		time.AfterFunc(intakeWait/2, end)
		if err := reserve(t.Context(), 1); err != nil {
			t.Errorf("after the others have ended: %v", err)
		}
	})
}
