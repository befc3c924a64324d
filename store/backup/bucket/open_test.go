package bucket

import (
	"os"
	"strings"
	"testing"
)

// isolate hides the settings of the machine that runs the test, and returns the new home.
func isolate(t testing.TB) string {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	home := t.TempDir()
	t.Setenv("HOME", home)
	return home
}

func TestOpen(t *testing.T) {
	home := isolate(t)
	here, err := os.Getwd()
	must(t, err)
	for url, want := range map[string]string{
		"/mnt/backup/":                    "/mnt/backup",
		" /mnt//backup\r\n":               "/mnt/backup",
		"backup":                          here + "/backup",
		"./a@b/../at-12:00":               here + "/at-12:00",
		"~/backup":                        home + "/backup",
		"file:///mnt/my%20disk/":          "/mnt/my disk",
		"FILE://localhost/mnt":            "/mnt",
		"s3://shop":                       "s3://shop",
		"S3://shop//a//b/?":               "s3://shop/a/b",
		"s3://shop/a b":                   "s3://shop/a%20b",
		"s3://shop/?endpoint=S3.test:443": "s3://shop?endpoint=https://s3.test",
		"s3://shop?endpoint=localhost:9":  "s3://shop?endpoint=http://localhost:9",
		"s3://shop?endpoint=[::1]:9":      "s3://shop?endpoint=http://[::1]:9",

		"s3://shop?endpoint=https://127.0.0.1:9/": "s3://shop?endpoint=https://127.0.0.1:9",
		"s3://shop?endpoint=http%3A%2F%2Fs3.test": "s3://shop?endpoint=http://s3.test",

		"s3://shop?style=host&kms-key=alias/a": "s3://shop?sse=aws:kms&kms-key=alias/a&style=host",

		"s3://shop?credentials=role&region=eu-west": "s3://shop?region=eu-west&credentials=role",
	} {
		if got := mustOpen(t, url).String(); got != want || mustOpen(t, got).String() != got {
			t.Errorf("%q is %q, want %q", url, got, want)
		}
	}
	t.Setenv("AWS_ENDPOINT_URL", "http://s3.test/")
	if got := mustOpen(t, "s3://shop").String(); got != "s3://shop?endpoint=http://s3.test" {
		t.Errorf("with AWS_ENDPOINT_URL: %s", got)
	}
}

var refused = map[string]string{
	" ":                                      "empty",
	`"s3://shop"`:                            "quotation mark",
	"file://mnt/backup":                      "three slashes",
	"file:backup":                            "three slashes",
	"gs://id:SECRET@shop":                    "gs: is not supported",
	"https://id:SECRET@s3.test/shop":         "endpoint=https://HOST",
	"127.0.0.1:/export/b":                    "begin with ./",
	"backup@nas:/srv":                        "begin with ./",
	"b2:shop/prod":                           "begin with ./",
	"shop/prod?token=SECRET":                 "begin with ./",
	"$(BACKUP_URL)":                          "begin with ./",
	`\\nas\share`:                            "begin with ./",
	"s3://shop?sse=SECRET":                   "sse=AES256",
	"s3://shop?sse=AES256&kms-key=a":         "only with sse=aws:kms",
	"s3://shop?kms-key=a%26b":                "kms-key is malformed",
	"s3://shop?kms_key=a":                    "unknown parameter kms_key",
	"s3://shop?style=dns":                    "style=host",
	"s3://shop?style=host&endpoint=[::1]:9":  "IP address",
	"s3:shop":                                "malformed",
	"s3:/shop":                               "malformed",
	"s3://":                                  "malformed",
	"s3://id:SECRET":                         "malformed",
	"s3://x":                                 "name is invalid",
	"s3://s3.test:9000/shop":                 "server in place of the bucket",
	"s3://shop/../a":                         "write it out",
	"s3://shop/a&region=eu":                  "begin with a ?",
	"s3://id:SECRET@shop":                    "AWS_SECRET_ACCESS_KEY",
	"s3://id:12/SECRET@shop":                 "AWS_SECRET_ACCESS_KEY",
	"s3://shop?secret_key=SECRET":            "AWS_SECRET_ACCESS_KEY",
	"s3://shop?endpoint=id:SECRET%40s3.test": "AWS_SECRET_ACCESS_KEY",
	"s3://shop?credentials=id:SECRET":        "can only be role",
	"s3://shop?endpont=SECRET":               "unknown parameter endpont",
	"s3://shop?endpoint=":                    "endpoint is empty",
	"s3://shop?region=a&region=b":            "repeated",
	"s3://shop?region=a?endpoint=b":          "malformed",
	"s3://shop?region=a,endpoint=b":          "region is malformed",
	"s3://shop?endpoint=ftp://s3.test":       "endpoint is malformed",
	"s3://shop?endpoint=s3.test:99999":       "endpoint is malformed",
	"s3://shop?endpoint=s3.test/shop":        "has a path",
}

func TestOpenRefuses(t *testing.T) {
	isolate(t)
	for url, want := range refused {
		_, err := Open(url)
		if err == nil || !strings.Contains(err.Error(), want) ||
			strings.Contains(strings.ReplaceAll(err.Error(), "_SECRET_", ""), "SECRET") {
			t.Errorf("%s: got %v, want %q and no secret", url, err, want)
		}
	}
}

func TestRemoteNameWithABackupOnlyWarns(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.Mkdir("b2:shop", 0o700))
	_, err := Open("b2:shop")
	wantError(t, err, "begin with ./")
	meant := mustOpen(t, "./b2:shop")
	must(t, meant.Put(t.Context(), "cluster/log/a", nil))
	if got := Warning(mustOpen(t, "b2:shop")); !strings.Contains(got, meant.String()) {
		t.Errorf("the warning is %q", got)
	}
	if got := Warning(meant) + Warning(mustOpen(t, meant.String())); got != "" {
		t.Errorf("an explicit path gets the warning %q", got)
	}
}

func FuzzOpen(f *testing.F) {
	isolate(f)
	for url := range refused {
		f.Add(url)
	}
	f.Add("s3://shop/a?endpoint=s3.test&region=eu")
	f.Fuzz(func(t *testing.T, url string) {
		if b, err := Open(url); err == nil && b.String() == "" {
			t.Error("the bucket has no name")
		}
	})
}
