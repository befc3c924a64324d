package httpport

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

type failing struct{ error }

func (f failing) Read([]byte) (int, error) { return 0, f }
func (f failing) Unwrap() error            { return f.error }

// TestAdminBody: a request that is too large, too slow or cut off is refused with its cause.
func TestAdminBody(t *testing.T) {
	for _, c := range []struct {
		name string
		body io.Reader
		want int
	}{
		{"too large", strings.NewReader(strings.Repeat(" ", adminBody+1)),
			http.StatusRequestEntityTooLarge},
		{"too large, of unknown length", io.MultiReader(strings.NewReader(strings.Repeat(" ",
			adminBody+1))), http.StatusRequestEntityTooLarge},
		{"too slow", failing{os.ErrDeadlineExceeded}, http.StatusRequestTimeout},
		{"cut off", failing{errors.New("gone")}, http.StatusBadRequest},
	} {
		w := httptest.NewRecorder()
		answerHTTP(w, httptest.NewRequest(http.MethodPost, "/v1/admin/status", c.body),
			Operation{})
		if w.Code != c.want {
			t.Errorf("%s: %d %s", c.name, w.Code, w.Body)
		}
	}
}
