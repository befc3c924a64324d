//go:build linux && slow

package nemesis

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"
)

const shelfItems = 200

// shelf is the only caller of a KV namespace or an R2 bucket. It writes a key once, and deletes it
// at most once. It forgets a key whose write has failed, so each known key has one right value.
type shelf struct {
	kind  string // KV or R2
	nodes []*process
	tally *tally

	items []item
	keys  int
	wrong error // the first wrong answer
}

type item struct {
	key     int
	deleted bool
}

// value is large for every fourth key, so that it goes to a blob file.
func (i item) value() string {
	switch {
	case i.deleted:
		return ""
	case i.key%4 == 0:
		return strings.Repeat(fmt.Sprintf("%08d", i.key), 5000)
	}
	return strings.Repeat(fmt.Sprintf("%08d", i.key), 250)
}

func (s *shelf) String() string { return s.kind }

func (s *shelf) send(method string, i item, body string) (_ string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), callLimit)
	defer cancel()
	defer s.tally.count(s.kind, time.Now(), &err)
	return anyOf(s.nodes).visit(ctx, method, fmt.Sprintf("/%s/%d", s.kind, i.key), body)
}

func (s *shelf) put() error {
	s.keys++
	i := item{key: s.keys}
	_, err := s.send(http.MethodPut, i, i.value())
	if err == nil {
		s.items = append(s.items, i)
	}
	return err
}

func (s *shelf) get(i item) error {
	got, err := s.send(http.MethodGet, i, "")
	if err == nil && got != i.value() && s.wrong == nil {
		s.wrong = fmt.Errorf("wrong answer: key %d has %d bytes (%.16q), want %d", i.key, len(got),
			got, len(i.value()))
	}
	return err
}

func (s *shelf) fill(repeat func(func() error) error) error {
	for range shelfItems {
		if err := repeat(s.put); err != nil {
			return err
		}
	}
	return nil
}

func (s *shelf) work() {
	at := rand.IntN(len(s.items))
	switch n := rand.IntN(100); {
	case n < 10 || len(s.items) < shelfItems:
		_ = s.put()
	case n < 15:
		s.items[at].deleted = true
		if _, err := s.send(http.MethodDelete, s.items[at], ""); err != nil {
			s.items = append(s.items[:at], s.items[at+1:]...)
		}
	default:
		_ = s.get(s.items[at])
	}
}

func (s *shelf) check(repeat func(func() error) error) error {
	for _, i := range s.items {
		if err := repeat(func() error { return s.get(i) }); err != nil {
			return fmt.Errorf("cannot read key %d at the end: %w", i.key, err)
		}
	}
	return s.wrong
}
