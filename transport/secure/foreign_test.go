package secure_test

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

// made is a certificate as other programs than `cert` make it.
type made struct {
	*x509.Certificate
	private  *ecdsa.PrivateKey
	crt, key []byte // PEM
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// mint makes a certificate for a URI, or an authority for any other name. Without an issuer it is
// self-signed. It lasts for a day.
func mint(t *testing.T, issuer *made, name string, changes ...func(*x509.Certificate)) *made {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	c := &x509.Certificate{NotBefore: time.Now().Add(-time.Minute),
		NotAfter: time.Now().Add(24 * time.Hour)}
	if u, _ := url.Parse(name); u.Scheme != "" {
		c.URIs = []*url.URL{u}
	} else {
		c.Subject, c.KeyUsage = pkix.Name{CommonName: name}, x509.KeyUsageCertSign
		c.IsCA, c.BasicConstraintsValid = true, true
	}
	for _, change := range changes {
		change(c)
	}
	if issuer == nil {
		issuer = &made{Certificate: c, private: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, c, issuer.Certificate, &key.PublicKey,
		issuer.private)
	check(t, err)
	c, err = x509.ParseCertificate(der)
	check(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	check(t, err)
	return &made{c, key, block("CERTIFICATE", der), block("PRIVATE KEY", private)}
}

func block(kind string, b []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: b})
}

// valid sets the dates, counted from now.
func valid(from, until time.Duration) func(*x509.Certificate) {
	return func(c *x509.Certificate) {
		c.NotBefore, c.NotAfter = time.Now().Add(from), time.Now().Add(until)
	}
}

type files map[string][]byte

func (f files) into(t *testing.T, dir string) string {
	t.Helper()
	for name, b := range f {
		check(t, os.WriteFile(filepath.Join(dir, name), b, 0o600))
	}
	return dir
}

// filesOf returns a directory's files for a certificate and its intermediates.
func filesOf(root, own *made, between ...*made) files {
	f := files{"ca.crt": root.crt, "tls.crt": own.crt, "tls.key": own.key}
	for _, c := range between {
		f["tls.crt"] = slices.Concat(f["tls.crt"], c.crt)
	}
	return f
}

func wantError(t *testing.T, what string, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("%s: %v; want %q", what, err, text)
		}
	}
}

const nodeURI = "spiffe://shop/node/one"

func utf16(b []byte) []byte {
	out := []byte{0xff, 0xfe}
	for _, c := range b {
		out = append(out, c, 0)
	}
	return out
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	root := mint(t, nil, "root")
	between := mint(t, root, "between")
	own := mint(t, between, nodeURI)
	for name, save := range map[string]func([]byte) []byte{
		"BOM":    func(b []byte) []byte { return slices.Concat([]byte("\ufeff"), b) },
		"UTF-16": utf16,
		"CRLF":   func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("\n"), []byte("\r\n")) },
		"joined without a newline": func(b []byte) []byte {
			return bytes.ReplaceAll(b, []byte("-\n-"), []byte("--"))
		},
		"a comment in Latin-1": func(b []byte) []byte { return append([]byte("M\xfcller\n"), b...) },
		"the wrong order": func(b []byte) []byte {
			if rest, ok := bytes.CutPrefix(b, own.crt); ok {
				return slices.Concat(rest, own.crt)
			}
			return b
		},
	} {
		f := filesOf(root, own, between)
		for file, b := range f {
			f[file] = save(b)
		}
		dir := f.into(t, t.TempDir())
		if _, err := secure.Open(dir, nil); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := secure.OpenSite(secure.KindWeb, dir, nil); err != nil {
			t.Errorf("%s, for browsers: %v", name, err)
		}
	}
}

func TestErrorsNameTheFileAndItsDefect(t *testing.T) {
	root := mint(t, nil, "root")
	own := mint(t, root, nodeURI)
	key, _ := pem.Decode(own.key)
	under := func(change func(*x509.Certificate)) files {
		between := mint(t, root, "between", change)
		return filesOf(root, mint(t, between, nodeURI), between)
	}
	for _, c := range []struct {
		files files
		want  string
	}{
		{files{"tls.key": block("ENCRYPTED PRIVATE KEY", key.Bytes)}, "tls.key: it is encrypted"},
		{files{"tls.key": pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: key.Bytes,
			Headers: map[string]string{"Proc-Type": "4,ENCRYPTED"}})}, "tls.key: it is encrypted"},
		{files{"tls.key": key.Bytes}, "tls.key: it is binary"},
		{files{"tls.key": own.crt}, "tls.key: it has a CERTIFICATE, but no PRIVATE KEY"},
		{files{"tls.key": block("PRIVATE KEY", []byte("x"))}, "tls.key: its key is damaged"},
		{files{"tls.key": root.key}, "tls.key: it does not match"},
		{files{"tls.crt": own.Raw}, "tls.crt: it is binary"},
		{files{"ca.crt": root.Raw}, "ca.crt: it is binary"},
		{files{"tls.crt": nil}, "tls.crt: it is empty"},
		{files{"tls.crt": []byte("TUlJQg==\n")}, "tls.crt: it has no line -----BEGIN CERTIFICATE"},
		{files{"tls.crt": block("CERTIFICATE REQUEST", own.Raw)}, "a CERTIFICATE REQUEST, but no"},
		{files{"tls.crt": block("CERTIFICATE", []byte("x"))}, "tls.crt: certificate 1 is damaged"},
		{files{"tls.crt": slices.Concat(own.crt, root.crt[:99])}, "tls.crt: it is cut off"},
		{files{"ca.crt": slices.Concat(root.crt, root.crt[:99])}, "ca.crt: it is cut off"},
		{under(func(c *x509.Certificate) {
			c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
		}), "the authority CN=between lacks a usage"},
		{under(valid(-2*time.Hour, -time.Hour)), "the authority CN=between expired on"},
		{under(valid(time.Hour, 2*time.Hour)), "the authority CN=between is valid only from"},
		{filesOf(root, mint(t, mint(t, root, "between"), nodeURI)), "its issuer is CN=between"},
		{filesOf(root, mint(t, root, "spiffe://cluster.local/ns/shop/sa/web")),
			"`ROLE NAME spiffe://cluster.local/ns/shop/sa/web` to roles.txt"},
	} {
		_, err := secure.Open(c.files.into(t, filesOf(root, own).into(t, t.TempDir())), nil)
		wantError(t, "Open", err, c.want)
	}
}

// TestSigningCertificateNamesNobody: see the X.509 SVID specification, 5.2.
func TestSigningCertificateNamesNobody(t *testing.T) {
	root := mint(t, nil, "root")
	for _, change := range []func(*x509.Certificate){
		func(c *x509.Certificate) { c.IsCA, c.BasicConstraintsValid = true, true },
		func(c *x509.Certificate) { c.KeyUsage = x509.KeyUsageCertSign },
		func(c *x509.Certificate) { c.KeyUsage = x509.KeyUsageCRLSign },
	} {
		_, err := secure.Open(filesOf(root, mint(t, root, nodeURI, change)).into(t, t.TempDir()), nil)
		wantError(t, "Open", err, "may sign others")
	}
}

// TestClusterNames: crypto/x509 reads no URI whose host has an empty label, so an authority with
// such a name could issue nothing.
func TestClusterNames(t *testing.T) {
	for _, name := range []string{"shop.example.com.", "a..b"} {
		wantError(t, name, secure.NewAuthority(t.TempDir(), name, time.Hour), "dot")
	}
	for _, name := range []string{"shop.example.com", "a-", "a_b.-c", "1"} {
		open(t, issue(t, authority(t, name), tcp.RoleNode, time.Hour))
	}
}

func TestIssueWithForeignAuthority(t *testing.T) {
	try := func(ca *made, cluster string) (string, error) {
		dir, out := files{"ca.crt": utf16(ca.crt), "ca.key": ca.key}.into(t, t.TempDir()), t.TempDir()
		id := secure.Identity{Cluster: cluster, Principal: tcp.Principal{Role: "node", Name: "one"}}
		return out, secure.Issue(dir, out, id, time.Hour)
	}
	_, err := try(mint(t, nil, "root"), "")
	wantError(t, "no cluster", err, "names no cluster", "--cluster")
	_, err = try(mint(t, nil, "root", valid(-2*time.Hour, -time.Hour)), "shop")
	wantError(t, "expired", err, "expired on", "--renew")
	_, err = try(mint(t, nil, nodeURI), "shop")
	wantError(t, "no authority", err, "may not sign")
	out, err := try(mint(t, nil, "root"), "shop")
	check(t, err)
	open(t, out)
}

// TestNamesGivenByOthers: in a mesh, all programs have certificates of one authority. Only those
// that roles.txt lists are let in.
func TestNamesGivenByOthers(t *testing.T) {
	const mesh = "spiffe://cluster.local/"
	root := mint(t, nil, "mesh")
	roles := "\ufeff# the shop\r\nnode all " + mesh + "ns/shop/sa/db\r\n\r\n" +
		"client  web\t" + mesh + "ns/shop/sa/web\r\n"
	with := func(path, roles string) (*secure.Files, error) {
		f := filesOf(root, mint(t, root, mesh+path))
		f["roles.txt"] = []byte(roles)
		return secure.Open(f.into(t, t.TempDir()), nil)
	}
	node, err := with("ns/shop/sa/db", roles)
	check(t, err)
	addr, _ := serve(t, node)
	// The node's file decides, whatever the caller's own says.
	web, err := with("ns/shop/sa/web", strings.Replace(roles, "client", "admin", 1))
	check(t, err)
	c, err := dial(addr, web, calls)
	check(t, err)
	defer c.Close()
	if r, err := c.Roundtrip(t.Context(), transport.Request{Name: "who"}); err != nil ||
		string(r.Body) != "client/web" {
		t.Errorf("the node knows %q, %v", r.Body, err)
	}
	for _, path := range []string{"ns/bank/sa/web", "ns/shop/sa/web/x", "admin/ann"} {
		other, err := with(path, roles+"admin ann "+mesh+path)
		check(t, err)
		_, err = dial(addr, other, calls)
		wantError(t, path, err, mesh+path, "roles.txt")
	}
	for line, want := range map[string]string{
		"node " + mesh + "a":                 "want ROLE NAME URI",
		"boss a " + mesh + "a":               `role "boss"`,
		"node a " + mesh + "ns/*":            "whole name",
		"node a https://shop/a":              "whole name",
		"admin a " + mesh + "ns/shop/sa/web": "twice",
	} {
		_, err := with("ns/shop/sa/db", roles+line)
		wantError(t, line, err, "roles.txt: line 5", want)
	}
}
