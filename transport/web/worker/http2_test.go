package worker

import (
	"io"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestUploadsWorkOverHTTP2(t *testing.T) {
	server := httptest.NewUnstartedServer(newPort(t, nil).Config.Handler)
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	text := strings.Repeat("abc", 1<<19) // more than the window of a stream
	for path, want := range map[string]string{"/mirror": text, "/skim": "", "/page": "<html>",
		"/stream": "abc"} {
		sized, unsized := strings.NewReader(text), io.MultiReader(strings.NewReader(text))
		for _, body := range []io.Reader{sized, unsized} {
			resp, err := server.Client().Post(server.URL+path, "text/plain", body)
			if err != nil {
				t.Fatal(err)
			}
			got, err := io.ReadAll(resp.Body)
			resp.Body.Close()
			if err != nil || string(got) != want || resp.ProtoMajor != 2 || resp.StatusCode != 200 {
				t.Errorf("%s: %s %s with %d bytes, %v", path, resp.Proto, resp.Status, len(got), err)
			}
		}
	}
}
