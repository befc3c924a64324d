package web

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"mime/multipart"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	"strings"
	"testing"
	"time"
)

// serveHTTP2 returns a client of a port with TLS, and the port's URL.
func serveHTTP2(t *testing.T, change func(*Config)) (*http.Client, string) {
	h, ln := newPort(t, change).Config.Handler, mustHave(net.Listen("tcp", "127.0.0.1:0"))
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- Serve(ctx, ln, makeServerTLS(), h, 0, slog.New(slog.DiscardHandler)) }()
	t.Cleanup(func() { stop(); <-ended })
	return &http.Client{Transport: &http.Transport{ForceAttemptHTTP2: true,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}, "https://" + ln.Addr().String()
}

func TestFilesOfAFormAreRemovedInHTTP2(t *testing.T) {
	client, url := serveHTTP2(t, func(c *Config) {
		c.Pages = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if err := r.ParseMultipartForm(1); err != nil {
				t.Error(err)
			}
			f, _, _ := r.FormFile("photo")
			defer f.Close()
			_, _ = io.WriteString(w, f.(*os.File).Name())
		})
	})
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	_, _ = mustHave(form.CreateFormFile("photo", "a.jpg")).Write(make([]byte, 1000))
	_ = form.Close()
	resp := mustHave(client.Post(url, form.FormDataContentType(), &body))
	defer resp.Body.Close()
	name := string(mustHave(io.ReadAll(resp.Body)))
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(time.Millisecond) {
		if _, err := os.Stat(name); err != nil {
			return
		} else if time.Now().After(end) {
			t.Fatal("the temporary file is left", os.Remove(name))
		}
	}
}

func TestRefusedBodyLeavesItsConnectionOpenInHTTP2(t *testing.T) {
	client, url := serveHTTP2(t, nil)
	client.Timeout = stallTime / 2
	url += objectsPath + "Desk/a/Length"
	resp := mustHave(client.Post(url, "application/json",
		strings.NewReader(strings.Repeat(" ", maxBody+1))))
	_, err := io.Copy(io.Discard, resp.Body)
	resp.Body.Close()
	if err != nil || resp.StatusCode != http.StatusRequestEntityTooLarge {
		t.Fatal(resp.Status, err)
	}
	for range 2 { // GOAWAY may follow the refusal
		ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{
			ConnectStart: func(_, _ string) { t.Error("the client needs a new connection") }})
		mustHave(client.Do(mustHave(http.NewRequestWithContext(ctx, "GET", url, nil)))).Body.Close()
	}
}
