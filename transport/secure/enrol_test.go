package secure

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf16"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/inmem"
	"github.com/ringfence/ringfence/transport/tcp"
)

func TestAccessTokenAsPeopleCopyIt(t *testing.T) {
	token := NewAccessToken()
	token.Addr = "[2001:db8::1]:7420"
	text := token.Reveal()
	wide := "\xff\xfe"
	for _, unit := range utf16.Encode([]rune(text + "\r\n")) { // as PowerShell redirects it
		wide += string([]byte{byte(unit), byte(unit >> 8)})
	}
	for _, given := range []string{text, " " + text + "\r\n", `"` + text + `"`, "\ufeff" + text,
		wide,
		text[:60] + "\n  " + text[60:]} {
		if got, err := ParseAccessToken(given); err != nil || *got != *token {
			t.Errorf("%q: %v", given, err)
		}
	}
	for _, given := range []string{"", "TOKEN", text[:len(text)-4], text[4:], text + "AAAA",
		text[:20]} {
		if _, err := ParseAccessToken(given); err == nil ||
			strings.Contains(err.Error(), text[4:16]) {
			t.Errorf("%q: %v", given, err)
		}
	}
	if shown := fmt.Sprintf("%v %s", token, token); strings.Contains(shown, text[20:40]) {
		t.Errorf("a log would show %s", shown)
	}
}

// issuer is a node that gives the holder of one token a certificate.
type issuer struct {
	*Files
	token  *AccessToken
	asked  atomic.Int64
	isDown atomic.Bool
	host   *inmem.Host
}

func startIssuer(t *testing.T, role string, enrols bool) *issuer {
	dir := t.TempDir()
	id := Identity{Principal: tcp.Principal{Role: role, Name: "one"}}
	err := errors.Join(NewAuthority(dir, "shop", 100*day), Issue(dir, dir, id, 100*day))
	files, err2 := Open(dir, nil)
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	s := &issuer{Files: files, token: NewAccessToken()}
	if s.host, err = inmem.New(1).Host("10.0.0.1"); err != nil {
		t.Fatal(err)
	}
	s.token.Fingerprint = files.Fingerprint()
	var security tcp.Security = files
	if enrols {
		security = files.WithEnrolment(s.enrol)
	}
	ln, err := s.host.Listen("10.0.0.1:7420")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	go func() {
		for nc, err := ln.Accept(); err == nil; nc, err = ln.Accept() {
			if c, who, err := security.Server(nc); c != nil {
				fmt.Fprintf(c, "%v %v\n", who, err)
			}
			nc.Close()
		}
	}()
	return s
}

func (s *issuer) enrol(a *Applicant) (*Enrolment, error) {
	s.asked.Add(1)
	if s.isDown.Load() || !bytes.Equal(a.Hash, s.token.Hash()) {
		return nil, transport.Refuse(transport.CodeBusy, "not now")
	}
	return s.Sign(a.PublicKey, tcp.Principal{Role: tcp.RoleDeployer, Name: "ci", Token: a.ID},
		time.Hour)
}

func (s *issuer) dial(ctx context.Context, _ string) (net.Conn, error) {
	return s.host.Dial(ctx, "10.0.0.1:7420")
}

func TestSecretGoesOnlyToANodeOfTheCluster(t *testing.T) {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	own := startIssuer(t, tcp.RoleNode, true)
	// This one sends the right authority along, which is public.
	impostor := startIssuer(t, tcp.RoleNode, true)
	impostor.current().root = own.current().root
	admin, old := startIssuer(t, tcp.RoleAdmin, true), startIssuer(t, tcp.RoleNode, false)
	for _, c := range []struct {
		at      *issuer
		token   *AccessToken
		refusal string
	}{
		{startIssuer(t, tcp.RoleNode, true), own.token, "another cluster"},
		{impostor, own.token, "not signed by"},
		{admin, admin.token, "not that of a node"},
		{old, old.token, "update the node"},
	} {
		nc, _ := c.at.dial(t.Context(), "")
		_, err := Enrol(t.Context(), nc, c.token, key, false)
		if err == nil || !strings.Contains(err.Error(), c.refusal) || c.at.asked.Load() != 0 {
			t.Errorf("got %v, want %q; it has seen %d tokens", err, c.refusal, c.at.asked.Load())
		}
	}
	nc, _ := own.dial(t.Context(), "")
	if e, err := Enrol(t.Context(), nc, own.token, key, false); err != nil ||
		e.AuthorityKey != nil {
		t.Errorf("got %+v, %v", e, err)
	}
}

func TestLoginRenewsItsCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startIssuer(t, tcp.RoleNode, true)
		l := NewLogin(s.token, func() []string { return []string{"node"} }, s.dial)
		connect := func(after time.Duration, wantAsked int64, want string) {
			t.Helper()
			time.Sleep(after)
			if err := l.Refresh(t.Context()); err != nil {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("got %v, want %q", err, want)
				}
				return
			}
			nc, _ := s.dial(t.Context(), "")
			defer nc.Close()
			b := make([]byte, 200)
			c, _, err := l.Client(nc)
			if err == nil {
				_, err = c.Read(b)
			}
			if err != nil || !strings.Contains(string(b), want) || s.asked.Load() != wantAsked {
				t.Errorf("got %s, %v, after %d enrolments; want %q after %d", b, err,
					s.asked.Load(),
					want, wantAsked)
			}
		}
		holder := "{deployer ci " + s.token.ID() + "} <nil>"
		connect(0, 1, holder)
		connect(29*time.Minute, 1, holder)
		connect(2*time.Minute, 2, holder)
		s.isDown.Store(true)
		connect(40*time.Minute, 3, holder) // its certificate still lasts
		connect(40*time.Minute, 4, "not now")
		s.isDown.Store(false)
		connect(30*day, 5, holder)
	})
}
