package plan

import (
	"fmt"
	"strings"
	"testing"
)

func (s *shopTable) deployAt(worker, preview string, hosts ...string) {
	s.t.Helper()
	c := shopChange(worker, preview)
	c.Code.Hosts = &hosts
	s.takes(c)
}

func (s *shopTable) serves(want string, urls ...string) {
	s.t.Helper()
	for _, url := range urls {
		if got := NewRouter(&s.Table).Find(parseRequest("https://" + url)); got != want {
			s.t.Errorf("%s reaches %q, want %q", url, got, want)
		}
	}
}

func TestFormerPatternOfAPreviewDoesNotReachTheDefaultWorker(t *testing.T) {
	s := shopTable{t: t}
	s.deployAt("shop", "", "*")
	s.deployAt("pr", "pr", "*.old.test")
	s.deployAt("pr", "pr", "*.pr.test", "a.test/pr/*", "https://b.test/ü", "http://c.test/pr*")
	urls := []string{"x.pr.test/", "X.y.pr.test:8/a?b", "a.test/pr/", "a.test/pr/x?y", "b.test/%C3%BC"}
	s.serves("pr", urls...)
	s.serves("", "x.old.test/")

	s.remove("pr")
	s.deployAt("shop", "", "*")
	s.serves("", urls...)
	s.serves("shop", "pr.test/", "a.test/", "a.test/prices", "a.test/x/../y", "b.test/%C3%BC/x",
		"c.test/pr")

	s.deployAt("next", "next", "*.pr.test")
	s.serves("next", "x.pr.test/")
}

func TestFormerPatternShadowsNoRoute(t *testing.T) {
	s := shopTable{t: t}
	s.deployAt("shop", "", "*", "www.a.test", "b.test", "*.c.test")
	s.deployAt("pr", "pr", "*.a.test", "b.test/api/*", "*.eu.c.test", "d.test/api/*", "*.e.test")
	s.remove("pr")
	served := []string{"www.a.test/", "b.test/api/", "x.eu.c.test/"}
	s.serves("shop", served...)
	s.serves("", "x.a.test/", "d.test/api/")

	s.deployAt("shop", "", "*", "d.test/api/*") // as the warning advises
	s.serves("shop", append(served, "d.test/api/")...)
	s.serves("", "x.e.test/")
}

func TestPatternOfAnOrdinaryWorkerReturnsToTheDefaultWorker(t *testing.T) {
	s := shopTable{t: t}
	s.deployAt("shop", "", "*")
	s.deployAt("blog", "", "*.a.test", "b.test/blog/*")
	s.remove("blog")
	s.serves("shop", "x.a.test/", "b.test/blog/")
}

func TestFormerPathIsNoOtherKindOfEntry(t *testing.T) {
	s := shopTable{t: t}
	s.deployAt("pr", "pr", "a.test"+infixReserved+"Cart")
	s.remove("pr")
	if all := s.Names.Reservations(); len(all) > 0 {
		t.Errorf("the reservations are %v", all)
	}
}

func TestLongFormerPatternsCountAsSeveralHosts(t *testing.T) {
	n := Names{Tags: map[string]string{}}
	for i := range maxFormerHosts/2 + 3 {
		n.Tags[fmt.Sprint(i, infixFormerHost, strings.Repeat("a", formerHostBytes))] = fmt.Sprint(i)
	}
	n.trimFormerHosts()
	if len(n.Tags) != maxFormerHosts/2 {
		t.Errorf("%d remain", len(n.Tags))
	}
}
