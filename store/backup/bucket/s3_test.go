package bucket

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
)

const s3Namespace = "http://s3.amazonaws.com/doc/2006-03-01/"

// mockS3 serves the bucket "test" on loopback. Its listings have short pages, in reverse order.
type mockS3 struct {
	*httptest.Server
	files  *Memory
	signed atomic.Value // the last request's Authorization
	// instead, if it is set, answers all requests.
	instead atomic.Pointer[http.HandlerFunc]
}

func newMockS3(t *testing.T) *mockS3 {
	isolate(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "env-id\r")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "env-secret")
	pause := minio.DefaultRetryCap
	minio.DefaultRetryCap = time.Millisecond
	m := &mockS3{files: NewMemory()}
	m.Server = httptest.NewServer(m)
	t.Cleanup(func() { m.Close(); minio.DefaultRetryCap = pause })
	return m
}

func (m *mockS3) url(prefix string) string {
	return "s3://test/" + prefix + "?region=here&endpoint=" + m.URL
}

func (m *mockS3) answer(f http.HandlerFunc) { m.instead.Store(&f) }

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>No.</Message><Region>there</Region></Error>",
		code)
}

func (m *mockS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.signed.Store(r.Header.Get("Authorization"))
	if f := m.instead.Load(); f != nil {
		(*f)(w, r)
		return
	}
	m.serve(w, r)
}

func (m *mockS3) serve(w http.ResponseWriter, r *http.Request) {
	ctx, name := r.Context(), strings.TrimPrefix(r.URL.Path, "/test/")
	switch {
	case r.Method == http.MethodPut:
		data, _ := io.ReadAll(r.Body)
		sum := md5.Sum(data)
		if r.Header.Get("Content-MD5") != base64.StdEncoding.EncodeToString(sum[:]) ||
			m.files.Put(ctx, name, data) != nil {
			refuse(w, 400, "BadDigest")
		}
		w.Header().Set("ETag", fmt.Sprintf(`"%x"`, sum))
	case r.Method == http.MethodDelete:
		m.files.Delete(ctx, name)
		w.WriteHeader(http.StatusNoContent)
	case r.URL.Query().Has("location"):
		fmt.Fprint(w, xml.Header+`<LocationConstraint xmlns="`+s3Namespace+`">here`+
			"</LocationConstraint>")
	case name == "":
		m.list(w, r)
	default:
		if data, err := m.files.Get(ctx, name, 0, math.MaxInt64); err != nil {
			refuse(w, 404, "NoSuchKey")
		} else {
			http.ServeContent(w, r, "", time.Now(), bytes.NewReader(data))
		}
	}
}

func (m *mockS3) list(w http.ResponseWriter, r *http.Request) {
	prefix, start := path.Split(r.FormValue("prefix"))
	entries, _ := m.files.List(r.Context(), prefix)
	entries = slices.DeleteFunc(entries, func(e Entry) bool {
		return !strings.HasPrefix(e.Name, start)
	})
	slices.Reverse(entries)
	from, _ := strconv.Atoi(r.FormValue("continuation-token"))
	to := min(from+3, len(entries))
	fmt.Fprintf(w, "<ListBucketResult><IsTruncated>%t</IsTruncated><NextContinuationToken>%d"+
		"</NextContinuationToken><Contents><Key>%s</Key></Contents>", to < len(entries), to, prefix)
	for _, e := range entries[from:to] {
		if e.Dir {
			fmt.Fprintf(w, "<CommonPrefixes><Prefix>%s/</Prefix></CommonPrefixes>", prefix+e.Name)
		} else {
			fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size><LastModified>%s</LastModified>"+
				"</Contents>", prefix+e.Name, e.Size, e.Modified.Format(time.RFC3339))
		}
	}
	fmt.Fprint(w, "</ListBucketResult>")
}

func TestS3ErrorsNameTheRemedy(t *testing.T) {
	m := newMockS3(t)
	b := mustOpen(t, m.url(""))
	for _, c := range []struct {
		status       int
		code, remedy string
	}{
		{404, "NoSuchBucket", "create the bucket"},
		{403, "SignatureDoesNotMatch", "AWS_SECRET_ACCESS_KEY"},
		{403, "AccessDenied", "s3:PutObject"},
		{403, "RequestTimeTooSkewed", "NTP"},
		{400, "AuthorizationHeaderMalformed", "region=there"},
		{503, "SlowDown", "overloaded"},
		{403, "", "not from S3"},
		{413, "", "proxy"},
		{405, "", "is an S3 server"},
	} {
		m.answer(func(w http.ResponseWriter, _ *http.Request) {
			if c.code == "" {
				http.Error(w, "<html>a page</html>", c.status)
			} else {
				refuse(w, c.status, c.code)
			}
		})
		ctx := t.Context()
		_, getErr := b.Get(ctx, "a", 0, 1)
		_, listErr := b.List(ctx, "a")
		for _, err := range []error{getErr, listErr, b.Put(ctx, "a", nil), b.Delete(ctx, "a")} {
			wantError(t, err, "s3://test", cmp.Or(c.code, strconv.Itoa(c.status)), c.remedy)
			if errors.Is(err, ErrNotFound) || strings.Contains(fmt.Sprint(err), "<html>") {
				t.Errorf("%+v: %v", c, err)
			}
		}
	}

	secure := httptest.NewUnstartedServer(m)
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	for endpoint, remedy := range map[string]string{
		secure.URL:                              "SSL_CERT_FILE",
		"https://" + m.Listener.Addr().String(): "with http://",
	} {
		_, err := mustOpen(t, "s3://test?region=here&endpoint="+endpoint).List(t.Context(), "")
		wantError(t, err, remedy)
	}
	m.answer(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	wantError(t, b.Put(t.Context(), "a", nil), "running S3 server")
}

func TestS3RequestsEndWithTheirContext(t *testing.T) {
	m := newMockS3(t)
	b := mustOpen(t, m.url(""))
	ctx, cancel := context.WithCancel(t.Context())
	m.answer(func(_ http.ResponseWriter, r *http.Request) { cancel(); <-r.Context().Done() })
	if _, err := b.Get(ctx, "a", 0, 1); !errors.Is(err, context.Canceled) {
		t.Errorf("from a server that hangs: %v", err)
	}
	if _, err := b.(*s3).list(ctx, ""); err == nil {
		t.Error("an interrupted listing looks complete")
	}
}

func TestS3Keys(t *testing.T) {
	m := newMockS3(t)
	var asked atomic.Int32
	role := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked.Add(1)
		fmt.Fprint(w, `{"AccessKeyId":"role-id","SecretAccessKey":"s","Token":"t",`+
			`"Expiration":"2999-01-01T00:00:00Z"}`)
	}))
	defer role.Close()
	// With this variable the library asks the mock, and never the machine's metadata service.
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", role.URL)
	put := func(more string) error { return mustOpen(t, m.url("")+more).Put(t.Context(), "a", nil) }
	wantID := func(more, id string) {
		t.Helper()
		must(t, put(more))
		if got := m.signed.Load().(string); !strings.Contains(got, "Credential="+id+"/") {
			t.Errorf("signed with %q, want %s", got, id)
		}
	}
	wantID("", "env-id")
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	wantError(t, put(""), "set both")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
	wantError(t, put(""), "there are no credentials", "credentials=role")

	file := filepath.Join(os.Getenv("HOME"), ".aws", "credentials")
	must(t, os.Mkdir(filepath.Dir(file), 0o700))
	must(t, os.WriteFile(file, []byte("\ufeff[default]\r\naws_access_key_id = file-id\r\n"+
		"aws_secret_access_key = s\r\n[other]\r\naws_access_key_id=other-id\r\n"+
		"aws_secret_access_key=s"), 0o600))
	wantID("", "file-id")
	t.Setenv("AWS_PROFILE", "other")
	wantID("", "other-id")
	must(t, os.WriteFile(file, []byte("[other]\naws_secret_access_key hush\n"), 0o600))
	if err := put(""); !strings.Contains(fmt.Sprint(err), "AWS_PROFILE") ||
		strings.Contains(err.Error(), "hush") {
		t.Errorf("with a broken file: %v", err)
	}

	if asked.Load() != 0 {
		t.Error("the role was asked without credentials=role")
	}
	wantID("&credentials=role", "role-id")
}
