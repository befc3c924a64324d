package hyperdrive

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js/internal/rawtcp"
)

func TestParse(t *testing.T) {
	for _, c := range [][2]string{
		{"postgres://u:p%40w@db/shop\n",
			"u p@w db 5432 shop none postgres://u:p%40w@HOST:5432/shop"},
		{"mysql://u:pw@[::1]/shop", "u pw ::1 3306 shop  mysql://u:pw@[::1]/shop"},
		{"postgres://u:pw@db:1/d?sslmode=disable",
			"db 1 d  postgres://u:pw@db:1/d?sslmode=disable"},
		{"postgres://u:pw@db/d?a=b%20c&sslmode=require",
			"none postgres://u:pw@HOST:5432/d?a=b%20c&sslmode=disable"},
		{"postgres://u:pw@db/d?SSLMode=verify-ca",
			"chain postgres://u:pw@HOST:5432/d?sslmode=disable"},
		{"postgres://u:pw@db/d?sslmode=requier", " full "},
		{"postgres://u:pw@db/d?ssl=true", " full "},
		{"postgres://u:pw@db/d?sslrootcert=system", " full "},
		{"postgres://u:pw@db/d?sslrootcert=/ca.pem", "names a file"},
		{"mysql://u:pw@db/d?ssl-mode=REQUIRED", "only for PostgreSQL"},
		{`mysql://u:pw@db/d?ssl={"rejectUnauthorized":true}`, "only for PostgreSQL"},
		{"postgres://u:pw@db/d?a=1;sslmode=require", "not of the form"},
		{"postgres://u:pw#@db/d", "not of the form"},
		{"host=db password=pw", "not of the form"},
		{"postgres://u:pw@db/d?sslmode=require&host=db", "not of the form"},
	} {
		text, want := c[0], c[1]
		d, err := Parse(text)
		got := fmt.Sprint(err)
		if err == nil {
			shown, _ := d.Show("DB")
			got = fmt.Sprintln(d.User, d.Password, d.Host, d.Port, d.Name, d.verify,
				strings.Replace(shown, MakeHost("DB"), "HOST", 1))
		}
		if !strings.Contains(got, want) || err != nil && strings.Contains(got, "pw") {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestAServerWithoutTLSIsRefusedUnlessThatIsOptional(t *testing.T) {
	for mode, refused := range map[string]bool{"require": true, "verify-full": true, "prefer": false} {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			far.Read(make([]byte, len(sslRequest)))
			far.Write([]byte("N"))
		}()
		d, _ := Parse("postgres://u:pw@db/d?sslmode=" + mode)
		if err := d.Secure(t.Context(), rawtcp.New(near), true); (err != nil) != refused {
			t.Errorf("%s: got %v", mode, err)
		}
	}
}

func TestMySQLIsLeftToItsDriver(t *testing.T) {
	d, _ := Parse("mysql://u:pw@db/d")
	if err := d.Secure(t.Context(), nil, true); err != nil {
		t.Error(err)
	}
}

func TestWithoutAModeOnlyAPublicAddressMustProveItsName(t *testing.T) {
	untrusted := httptest.NewTLSServer(nil)
	defer untrusted.Close()
	secure := func(query, answer string, isPublic bool) error {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer ln.Close()
		go func() {
			if far, err := ln.Accept(); err == nil {
				defer far.Close()
				io.ReadFull(far, make([]byte, len(sslRequest)))
				io.WriteString(far, answer)
				tls.Server(far, untrusted.TLS).Handshake()
			}
		}()

		near, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer near.Close()
		d, _ := Parse("postgres://u:pw@db/d" + query)
		return d.Secure(t.Context(), rawtcp.New(near), isPublic)
	}

	for answer, remedy := range map[string]string{"S": "sslmode=require", "N": "sslmode=disable"} {
		if err := secure("", answer, false); err != nil {
			t.Errorf("a private server that answers %s: %v", answer, err)
		}
		if err := secure("", answer, true); err == nil || !strings.Contains(err.Error(), remedy) {
			t.Errorf("a public server that answers %s: %v", answer, err)
		}
		if err := secure("?"+remedy, answer, true); err != nil {
			t.Errorf("with %s: %v", remedy, err)
		}
	}
}
