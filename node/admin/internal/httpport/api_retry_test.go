package httpport

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestOperationCanAskItsSenderToWait(t *testing.T) {
	w := httptest.NewRecorder()
	answerHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil),
		Operation{Answer: func(ctx context.Context, _ []byte) ([]byte, error) {
			SetRetryAfter(ctx, 1500*time.Millisecond)
			return []byte("{}"), nil
		}})
	if w.Code != http.StatusOK || w.Header().Get("Retry-After") != "2" {
		t.Errorf("%d %v", w.Code, w.Header())
	}
}
