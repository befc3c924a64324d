package web

import (
	"net/http"
	"testing"
)

func TestIsPageGivesPagesAllPathsButThree(t *testing.T) {
	port := newPort(t, func(c *Config) {
		c.Open = false
		c.IsPage = func(r *http.Request) bool { return r.Host == "worker.test" }
		c.Pages = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusTeapot)
		})
	})
	for target, isPage := range map[string]bool{
		"worker.test/":                       true,
		"worker.test/v1/":                    true,
		"worker.test/v1/chat/completions":    true,
		"worker.test/v1/objects":             true,
		"worker.test/v1/objects/Desk/a/Rest": false,
		"worker.test/v1/openapi.json":        false,
		"worker.test/v1/ringfence.js":        false,
		"other.test/":                        true,
		"other.test/v1/chat/completions":     false,
	} {
		for _, method := range []string{http.MethodPost, http.MethodOptions} {
			r, err := http.NewRequest(method, "http://"+target, nil)
			if err != nil {
				t.Fatal(err)
			}
			r.URL.Host = port.Listener.Addr().String()
			r.Header.Set("Origin", "https://elsewhere.test")
			r.Header.Set("Access-Control-Request-Method", "POST")
			resp, err := port.Client().Do(r)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			if (resp.StatusCode == http.StatusTeapot) != isPage {
				t.Errorf("%s %s: %s; a page: %v", method, target, resp.Status, isPage)
			}
		}
	}
}
