package bucket

import (
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/ringfence/ringfence/store/backup/internal/transfer"
)

const (
	webPage = "<html><body><p>Back soon</p></body></html>" // also valid XML
	// lateError is what AWS sends if a request fails after the status has left.
	lateError = xml.Header + "  \n<Error><Code>InternalError</Code><Message>We encountered an " +
		"internal error. Please try again.</Message><RequestId>1</RequestId></Error>"
)

// A badAnswer answers in place of the server. healthy is the server.
type badAnswer func(w http.ResponseWriter, r *http.Request, healthy http.HandlerFunc)

var badAnswers = map[string]badAnswer{
	"an error with 200":     fixedAnswer(200, lateError),
	"SlowDown with 200":     fixedAnswer(200, "<Error><Code>SlowDown</Code></Error>"),
	"NoSuchKey with 200":    fixedAnswer(200, "<Error><Code>NoSuchKey</Code></Error>"),
	"a JSON error with 200": fixedAnswer(200, `{"message": "try again"}`),
	"an empty 200":          fixedAnswer(200, ""),
	"only the XML header":   fixedAnswer(200, xml.Header),
	"text with 200":         fixedAnswer(200, "OK"),
	"a page with 200":       fixedAnswer(200, webPage),
	"HTML5 with 200":        fixedAnswer(200, "<!DOCTYPE html><meta charset=utf-8><p>Back<br>soon"),
	"a page with 202":       fixedAnswer(202, webPage),
	"a page with 404":       fixedAnswer(404, webPage),
	"an empty 404":          fixedAnswer(404, ""),
	"a cut NoSuchKey":       fixedAnswer(404, "<Error><Code>NoSuchKey</Code><Mess"),

	"an error with a file's headers": withFileHeaders(fixedAnswer(200, lateError)),
	"a page with a file's headers":   withFileHeaders(fixedAnswer(200, webPage)),
	"a page with 202 and a date":     withFileHeaders(fixedAnswer(202, webPage)),
	"a static page with ranges": withFileHeaders(
		func(w http.ResponseWriter, r *http.Request, _ http.HandlerFunc) {
			http.ServeContent(w, r, "", time.Now(), strings.NewReader(webPage))
		}),

	"a cut body with a length":        cutAnswer("Content-Length"),
	"a cut body in chunks":            cutAnswer("chunked"),
	"a cut body without a length":     cutAnswer("identity"),
	"a cut whole file with a length":  withoutRange(cutAnswer("Content-Length")),
	"a cut whole file without length": withoutRange(cutAnswer("identity")),
}

func fixedAnswer(status int, body string) badAnswer {
	return func(w http.ResponseWriter, _ *http.Request, _ http.HandlerFunc) {
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}
}

func withFileHeaders(next badAnswer) badAnswer {
	return func(w http.ResponseWriter, r *http.Request, healthy http.HandlerFunc) {
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		w.Header().Set("ETag", `"65a1-2a"`)
		next(w, r, healthy)
	}
}

func withoutRange(next badAnswer) badAnswer {
	return func(w http.ResponseWriter, r *http.Request, healthy http.HandlerFunc) {
		r.Header.Del("Range")
		next(w, r, healthy)
	}
}

// cutAnswer sends half of the healthy body. A write has none, so it gets half of an error.
func cutAnswer(framing string) badAnswer {
	return func(w http.ResponseWriter, r *http.Request, healthy http.HandlerFunc) {
		whole := httptest.NewRecorder()
		if r.Method == http.MethodPut || r.Method == http.MethodDelete {
			fmt.Fprint(whole, lateError)
		} else {
			healthy(whole, r)
		}

		maps.Copy(w.Header(), whole.Header())
		w.Header().Set("Content-Length", strconv.Itoa(whole.Body.Len()))
		if framing != "Content-Length" {
			w.Header().Del("Content-Length")
			w.Header().Set("Transfer-Encoding", framing)
		}
		w.WriteHeader(whole.Code)
		w.Write(whole.Body.Bytes()[:whole.Body.Len()/2])
		w.(http.Flusher).Flush()
		panic(http.ErrAbortHandler)
	}
}

// storedFile is longer than the web page, so that a range of it can begin behind the page's end.
var storedFile = strings.Repeat("0123456789", 10)

// newFilledS3 has the files d/0 to d/6, which take three pages of a listing.
func newFilledS3(t *testing.T) *mockS3 {
	m := newMockS3(t)
	for i := range 7 {
		must(t, m.files.Put(t.Context(), fmt.Sprint("d/", i), []byte(storedFile)))
	}
	return m
}

// An operation returns the bucket's error. If the bucket reports a result, it must be true.
type operation func(t *testing.T, b Bucket, files *Memory) error

var operations = map[string]operation{
	"list": func(t *testing.T, b Bucket, _ *Memory) error {
		entries, err := b.List(t.Context(), "d")
		if err == nil && len(entries) != 7 {
			t.Errorf("listed %d of 7 files", len(entries))
		}
		return err
	},
	"get":                getOperation(0, 1000),
	"get a range":        getOperation(5, 20),
	"get a late range":   getOperation(80, 10),
	"get behind the end": getOperation(100, 10),
	"get a missing file": func(t *testing.T, b Bucket, _ *Memory) error {
		got, err := b.Get(t.Context(), "d/none", 0, 1000)
		if err == nil {
			t.Errorf("got %q", got)
		}
		if errors.Is(err, ErrNotFound) {
			return nil
		}
		return err
	},
	"put": func(t *testing.T, b Bucket, files *Memory) error {
		err := b.Put(t.Context(), "new", []byte(storedFile))
		if got, _ := files.Get(t.Context(), "new", 0, 1000); err == nil && string(got) != storedFile {
			t.Error("the file is confirmed, but not stored")
		}
		return err
	},
	"delete": func(t *testing.T, b Bucket, files *Memory) error {
		err := b.Delete(t.Context(), "d/0")
		if _, gone := files.Get(t.Context(), "d/0", 0, 1); err == nil && gone == nil {
			t.Error("the deletion is confirmed, but the file is there")
		}
		return err
	},
}

func getOperation(offset, length int) operation {
	return func(t *testing.T, b Bucket, _ *Memory) error {
		got, err := b.Get(t.Context(), "d/0", int64(offset), int64(length))
		want := storedFile[offset:min(offset+length, len(storedFile))]
		if errors.Is(err, ErrNotFound) || err == nil && string(got) != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
		return err
	}
}

// Each request of each operation meets each bad answer: alone, and together with all later ones,
// which includes the requests that confirm a doubtful answer. The URL has no region, so the first
// request asks for the bucket's location.
func TestS3TakesNoBadAnswerForAResult(t *testing.T) {
	for name, do := range operations {
		var requests int32
		t.Run(name, func(t *testing.T) { requests = runWithAnswer(t, do, nil, 0, 0) })
		for answer, bad := range badAnswers {
			for n := int32(1); n <= requests; n++ {
				t.Run(fmt.Sprintf("%s/%s/request %d", name, answer, n), func(t *testing.T) {
					runWithAnswer(t, do, bad, n, n)
					runWithAnswer(t, do, bad, n, 1000)
				})
			}
		}
	}
}

// runWithAnswer gives a bad answer to the requests from first to last, and then repeats a failed
// operation. It returns the number of requests.
func runWithAnswer(t *testing.T, do operation, bad badAnswer, first, last int32) int32 {
	m := newFilledS3(t)
	var count atomic.Int32
	m.answer(func(w http.ResponseWriter, r *http.Request) {
		if n := count.Add(1); n >= first && n <= last {
			bad(w, r, m.serve)
		} else {
			m.serve(w, r)
		}
	})
	b := mustOpen(t, "s3://test?endpoint="+m.URL)
	b.(*s3).calls.answered.Store(true)

	if err := do(t, b, m.files); err != nil {
		if !transfer.IsTemporary(err) || strings.Contains(err.Error(), "<") {
			t.Errorf("the request would not be repeated, or the error quotes the page: %v", err)
		}
		m.answer(m.serve)
		must(t, do(t, b, m.files))
	}
	if signed := m.signed.Load().(string); !strings.Contains(signed, "/here/s3/") && first == last {
		t.Errorf("signed for another region: %s", signed)
	}
	return count.Load()
}

func TestS3EndpointThatIsAWebSiteFailsAtOnce(t *testing.T) {
	m := newMockS3(t)
	for _, status := range []int{200, 404} {
		m.answer(func(w http.ResponseWriter, r *http.Request) {
			fixedAnswer(status, webPage)(w, r, nil)
		})
		_, err := mustOpen(t, m.url("")).List(t.Context(), "")
		wantError(t, err, "check that the endpoint is")
		if transfer.IsTemporary(err) {
			t.Errorf("the user would wait for minutes: %v", err)
		}
	}
}

// rewrite returns a healthy server whose answers pass through change.
func rewrite(m *mockS3, change func(*httptest.ResponseRecorder, *http.Request)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		answer := httptest.NewRecorder()
		m.serve(answer, r)
		change(answer, r)
		maps.Copy(w.Header(), answer.Header())
		w.WriteHeader(answer.Code)
		w.(http.Flusher).Flush()
		w.Write(answer.Body.Bytes())
	}
}

func TestS3AcceptsTheAnswersOfHealthyServers(t *testing.T) {
	type recorder = httptest.ResponseRecorder
	for server, change := range map[string]func(*recorder, *http.Request){
		"AWS and MinIO": func(w *recorder, r *http.Request) {
			w.Header().Set("Content-Type", "application/octet-stream")
			switch {
			case w.Code == http.StatusRequestedRangeNotSatisfiable:
				*w = *httptest.NewRecorder()
				refuse(w, http.StatusRequestedRangeNotSatisfiable, "InvalidRange")
			case r.URL.Query().Has("list-type"):
				rest := strings.TrimPrefix(w.Body.String(), "<ListBucketResult>")
				w.Body.Reset()
				fmt.Fprintf(w.Body, "%s \n<ListBucketResult xmlns=%q>%s", xml.Header, s3Namespace, rest)
			}
		},
		"SeaweedFS": func(w *recorder, r *http.Request) {
			if r.URL.Query().Has("location") {
				w.Body.Reset()
				fmt.Fprint(w.Body, xml.Header+"<CreateBucketConfiguration><LocationConstraint>"+
					"</LocationConstraint></CreateBucketConfiguration>")
			}
		},
		"types guessed from the content": func(*recorder, *http.Request) {},
		"ETags of KMS, which are no sums": func(w *recorder, _ *http.Request) {
			w.Header().Set("ETag", `"0123456789abcdef0123456789abcdef"`)
		},
		"no ETags": func(w *recorder, _ *http.Request) { w.Header().Del("ETag") },
		"deletions with 200": func(w *recorder, r *http.Request) {
			if r.Method == http.MethodDelete {
				w.Code = http.StatusOK
			}
		},
		"404 without a body": func(w *recorder, r *http.Request) {
			if w.Code == http.StatusNotFound || r.Method == http.MethodDelete {
				w.Code = http.StatusNotFound
				w.Body.Reset()
			}
		},
		"no lengths": func(w *recorder, _ *http.Request) { w.Header().Del("Content-Length") },
	} {
		for _, hasRanges := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/ranges=%t", server, hasRanges), func(t *testing.T) {
				m := newFilledS3(t)
				m.answer(func(w http.ResponseWriter, r *http.Request) {
					if !hasRanges {
						r.Header.Del("Range")
					}
					rewrite(m, change)(w, r)
				})
				b := mustOpen(t, "s3://test?endpoint="+m.URL)
				for _, name := range []string{"list", "get", "get a range", "get behind the end",
					"get a missing file", "put", "delete"} {
					must(t, operations[name](t, b, m.files))
				}
				conformOnContent(t, b)
			})
		}
	}
}

// conformOnContent stores and reads files that look like answers.
func conformOnContent(t *testing.T, b Bucket) {
	for i, content := range []string{lateError, webPage, "<ListBucketResult/>", ""} {
		name := fmt.Sprint("odd/", i)
		must(t, b.Put(t.Context(), name, []byte(content)))
		if got, err := b.Get(t.Context(), name, 0, 1000); string(got) != content || err != nil {
			t.Errorf("got %q, %v; want %q", got, err, content)
		}
		must(t, b.Delete(t.Context(), name))
	}
}

// serveRole answers as the services that give a role's keys.
func serveRole(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Method == http.MethodPut:
		fmt.Fprint(w, "token")
	case r.Method == http.MethodPost:
		fmt.Fprint(w, `<AssumeRoleWithWebIdentityResponse `+
			`xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult>`+
			`<Credentials><AccessKeyId>id</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>`+
			`</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`)
	case r.URL.Path == credentials.DefaultIAMSecurityCredsPath:
		fmt.Fprint(w, "shop")
	case r.URL.Path == "/" || r.URL.Path == credentials.DefaultIAMSecurityCredsPath+"shop":
		fmt.Fprint(w, `{"Code": "Success", "AccessKeyId": "id", "SecretAccessKey": "secret"}`)
	default:
		http.NotFound(w, r)
	}
}

func TestS3TakesNoBadAnswerForKeys(t *testing.T) {
	token := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(token, []byte("made-up"), 0o600))

	for service, c := range map[string]struct {
		requests int32
		setUp    func(*credentials.IAM)
	}{
		"instance":     {3, func(*credentials.IAM) {}},
		"container":    {1, func(m *credentials.IAM) { m.Container.CredentialsFullURI = m.Endpoint }},
		"web identity": {1, func(m *credentials.IAM) { m.EKSIdentity.TokenFile = token }},
	} {
		m := newMockS3(t)
		retrieve := func(bad badAnswer, at int32) error {
			var count atomic.Int32
			m.answer(func(w http.ResponseWriter, r *http.Request) {
				if count.Add(1) == at {
					bad(w, r, serveRole)
				} else {
					serveRole(w, r)
				}
			})
			// With an endpoint, the library asks only the mock.
			k := &keys{role: &credentials.IAM{Endpoint: m.URL, Client: m.Client()}}
			c.setUp(k.role)
			v, err := k.Retrieve()
			if err == nil && (v.AccessKeyID != "id" || v.SecretAccessKey != "secret") {
				t.Errorf("%s, request %d: got the keys %+v", service, at, v)
			}
			return err
		}

		must(t, retrieve(nil, 0))
		for answer, bad := range badAnswers {
			for n := int32(1); n <= c.requests; n++ {
				if err := retrieve(bad, n); err == nil && n == c.requests {
					t.Errorf("%s: %s counts as keys", service, answer)
				}
			}
		}
	}
}

func TestS3NamesTheHeaderThatAFileLacks(t *testing.T) {
	m := newFilledS3(t)
	m.answer(rewrite(m, func(w *httptest.ResponseRecorder, _ *http.Request) {
		w.Header().Del("Last-Modified")
	}))
	_, err := mustOpen(t, m.url("")).Get(t.Context(), "d/0", 0, 10)
	wantError(t, err, "Last-Modified")
}
