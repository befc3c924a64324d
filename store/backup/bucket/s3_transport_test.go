package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"

	"github.com/ringfence/ringfence/store/backup/internal/transfer"
)

// fakeNetwork answers in place of any host, so nothing is dialled.
type fakeNetwork func(*http.Request) (*http.Response, error)

func (f fakeNetwork) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func openFake(t *testing.T, url string, network fakeNetwork) Bucket {
	isolate(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	u, err := parseS3(url)
	must(t, err)
	b, err := newS3(u, network)
	must(t, err)
	return b
}

// makeAnswer returns an error of S3, or an empty answer if there is no code.
func makeAnswer(status int, code string) *http.Response {
	w := httptest.NewRecorder()
	w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
	w.Header().Set("ETag", `"1"`)
	w.WriteHeader(status)
	if code != "" {
		refuse(w, status, code)
	}
	return w.Result()
}

func captureUpload(t *testing.T, query string) (sent *http.Request) {
	b := openFake(t, "s3://shop?"+query, func(r *http.Request) (*http.Response, error) {
		sent = r
		return makeAnswer(200, ""), nil
	})
	must(t, b.Put(t.Context(), "a", []byte("x")))
	return sent
}

func TestS3RequestsGoWhereTheURLSays(t *testing.T) {
	const aws = ".amazonaws.com"
	for query, want := range map[string]string{
		"region=us-east-1":                         "shop.s3.us-east-1" + aws,
		"region=eu-west-1":                         "shop.s3.eu-west-1" + aws,
		"region=xx-new-9":                          "shop.s3.xx-new-9" + aws,
		"region=cn-new-9":                          "shop.s3.cn-new-9" + aws + ".cn",
		"region=xx-new-9&style=path":               "s3.xx-new-9" + aws + "/shop",
		"endpoint=s3.xx-new-9" + aws:               "shop.s3.xx-new-9" + aws,
		"endpoint=s3.dualstack.eu-west-1" + aws:    "shop.s3.dualstack.eu-west-1" + aws,
		"endpoint=s3.dualstack.xx-new-9" + aws:     "shop.s3.dualstack.xx-new-9" + aws,
		"endpoint=s3.test&region=xx-new-9":         "s3.test/shop",
		"endpoint=s3.test&region=a-b-1&style=host": "shop.s3.test",
	} {
		synctest.Test(t, func(t *testing.T) { // both signatures get the same time
			r := captureUpload(t, query)
			if got := r.URL.Host + r.URL.Path; got != want+"/a" || r.Host != r.URL.Host {
				t.Errorf("%s goes to %s as %s, want %s", query, got, r.Host, want)
			}
			got := r.Header.Get("Authorization")
			r.Header.Del("Authorization")
			r = signer.SignV4(*r, "id", "secret", "", signedRegion.FindStringSubmatch(got)[1])
			if got != r.Header.Get("Authorization") {
				t.Errorf("%s is signed for another request", query)
			}
		})
	}
}

func TestS3UploadsAskForEncryption(t *testing.T) {
	const header = "X-Amz-Server-Side-Encryption"
	for query, want := range map[string][2]string{
		"":                               {},
		"&sse=aes256":                    {"AES256"},
		"&sse=aws:kms":                   {"aws:kms"},
		"&kms-key=arn:aws:kms:r:1:key/a": {"aws:kms", "arn:aws:kms:r:1:key/a"},
	} {
		h := captureUpload(t, "endpoint=s3.test&region=here"+query).Header
		if got := [2]string{h.Get(header), h.Get(header + "-Aws-Kms-Key-Id")}; got != want {
			t.Errorf("%q sends %q, want %q", query, got, want)
		}
	}
}

const fakeURL = "s3://shop?endpoint=s3.test&region=here"

func TestS3TellsOutagesFromMistakes(t *testing.T) {
	const unreachable, silent = 0, 1
	for _, c := range []struct {
		status       int
		code         string
		first, later bool // the error is temporary: before any success, and after one
	}{
		{503, "SlowDown", true, true},
		{500, "InternalError", true, true},
		{429, "", true, true},
		{502, "", false, true},
		{404, "", false, true},
		{unreachable, "", false, true},
		{silent, "", false, true},
		{404, "NoSuchBucket", false, false},
		{403, "InvalidAccessKeyId", false, false},
		{403, "AccessDenied", false, false},
		{507, "StorageFull", false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := openFake(t, fakeURL, func(r *http.Request) (*http.Response, error) {
				switch {
				case r.Method == http.MethodPut:
					return makeAnswer(200, ""), nil
				case c.status == unreachable:
					return nil, errors.New("connection refused")
				case c.status == silent:
					<-r.Context().Done()
					return nil, context.Cause(r.Context())
				}
				return makeAnswer(c.status, c.code), nil
			})
			for _, want := range []bool{c.first, c.later} {
				ctx, stop := transfer.Watch(t.Context(), time.Minute)
				_, err := b.Get(ctx, "a", 0, 1)
				stop()
				if err == nil || errors.Is(err, ErrNotFound) || transfer.IsTemporary(err) != want {
					t.Errorf("%+v: %v; want temporary: %t", c, err, want)
				}
				must(t, b.Put(t.Context(), "a", nil))
			}
		})
	}
}

func TestS3ListingConfirmsABare404(t *testing.T) {
	b := openFake(t, fakeURL, func(r *http.Request) (*http.Response, error) {
		if !r.URL.Query().Has("list-type") {
			return makeAnswer(404, ""), nil
		}
		answer := makeAnswer(200, "")
		answer.Body = io.NopCloser(strings.NewReader(
			"<ListBucketResult><Contents><Key>ab</Key></Contents></ListBucketResult>"))
		return answer, nil
	})
	for name, missing := range map[string]bool{"a": true, "ab": false} {
		if _, err := b.Get(t.Context(), name, 0, 1); errors.Is(err, ErrNotFound) != missing {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// trickle reads one byte a second.
type trickle struct{ io.Reader }

func (r trickle) Read(b []byte) (int, error) {
	time.Sleep(time.Second)
	return iotest.OneByteReader(r.Reader).Read(b)
}

func TestS3TransfersLastWhileBytesMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var file strings.Builder
		b := openFake(t, fakeURL, func(r *http.Request) (_ *http.Response, err error) {
			answer := makeAnswer(200, "")
			if r.Method == http.MethodPut {
				_, err = io.Copy(&file, trickle{r.Body})
			} else {
				answer.Header.Set("Content-Range", "bytes 0-99/100")
				answer.Body = io.NopCloser(trickle{strings.NewReader(file.String())})
			}
			return answer, err
		})
		ctx, stop := transfer.Watch(t.Context(), 5*time.Second)
		defer stop()
		must(t, b.Put(ctx, "a", make([]byte, 100)))
		if got, err := b.Get(ctx, "a", 0, 100); len(got) != 100 {
			t.Errorf("%d bytes, %v", len(got), err)
		}
	})
}

// Without a length or chunks, a connection that closes looks like the end of the body. A short
// result would make an intact file count as damaged.
func TestBodyWithoutALengthThatBreaksOffIsContinued(t *testing.T) {
	const file = "0123456789"
	b := openFake(t, "s3://shop?region=r", func(r *http.Request) (*http.Response, error) {
		var first int
		_, err := fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-", &first)
		answer := makeAnswer(http.StatusPartialContent, "")
		answer.Header.Set("Content-Range", fmt.Sprintf("bytes %d-9/10", first))
		answer.Body = io.NopCloser(strings.NewReader(file[first:min(first+4, len(file))]))
		return answer, err
	})

	if got, err := b.Get(t.Context(), "a", 1, 100); string(got) != file[1:] || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}
