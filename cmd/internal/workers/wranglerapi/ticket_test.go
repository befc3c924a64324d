package wranglerapi

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/node/tokens"
)

func TestTicketHidesItsTokenAndExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := new(tokenList)
		s, token := New(Config{Tokens: list}), list.add("ci", "admin")
		text := issueTestTicket(t, token, "tail", time.Minute)
		for part := range strings.SplitSeq(text, ".") {
			b, err := encoding.DecodeString(part)
			if err != nil || strings.Contains(string(b), "secret") {
				t.Errorf("the ticket has the part %q, %v", b, err)
			}
		}
		list.known, list.unread = map[string]*tokens.Token{}, []*tokens.Token{token} // another node
		got, err := s.openTicket(text, "tail")
		if err != nil || got.Secret != "secret-ci" || got.Worker != "shop" || got.Data != "data" {
			t.Fatalf("got %+v, %v", got, err)
		}
		time.Sleep(time.Minute)
		if _, err := s.openTicket(text, "tail"); err == nil {
			t.Error("the ticket has not expired")
		}
	})
}

func FuzzTicket(f *testing.F) {
	list := new(tokenList)
	s := New(Config{Tokens: list})
	valid := issueTestTicket(f, list.add("ci", "admin"), "tail", 24*time.Hour)
	want, err := s.openTicket(valid, "tail")
	if err != nil {
		f.Fatal(err)
	}
	for _, text := range []string{valid, valid[:len(valid)-4],
		valid[:strings.LastIndex(valid, ".")+1], "..", ""} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got, err := s.openTicket(text, "tail"); err == nil && *got != *want {
			t.Errorf("got the ticket %+v, which nobody has issued", got)
		}
	})
}
