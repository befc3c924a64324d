package hyperdrive

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/js/internal/rawtcp"
)

func TestParse(t *testing.T) {
	for _, c := range [][2]string{
		{"postgres://u:p%40w@db/shop\n", "u p@w db 5432 shop  postgres://u:p%40w@db/shop"},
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
		if err := d.Secure(t.Context(), rawtcp.New(near)); (err != nil) != refused {
			t.Errorf("%s: got %v", mode, err)
		}
	}
}
