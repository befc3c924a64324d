package plan

import (
	"errors"
	"slices"
	"testing"
)

func TestPrefixCoversOnlyTheWorkersThatBeginWithIt(t *testing.T) {
	s := newScoped(t)
	previews := &Scope{Workers: []string{"blog-pr-*", "R*"}}
	s.mustDeploy(previews, "blog-pr-1", "hosts=one.test", "code=Draft,default", "bind=Draft")
	s.mustDeploy(previews, "blog-pr-2", "hosts=two.test", "services=blog-pr-1")
	s.mustDeploy(previews, "RingfenceD1", "hosts=three.test")

	for _, worker := range []string{"blog", "blog-pr", "blog-prod", "my-blog-pr-1", "Blog-pr-1"} {
		if _, err := s.deploy(previews, worker, "hosts=new.test"); !errors.Is(err, ErrScope) {
			t.Errorf("%s: got %v", worker, err)
		}
	}
	for _, reach := range []string{"services=blog", "d1_databases=posts", "bind=Counter"} {
		_, err := s.deploy(previews, "blog-pr-3", "hosts=new.test", reach)
		if !errors.Is(err, ErrScope) {
			t.Errorf("%s: got %v", reach, err)
		}
	}

	tailed := slices.DeleteFunc(s.table.ListTailed(previews), IsPrefix)
	if !slices.Equal(tailed, []string{"Draft", "blog-pr-1", "blog-pr-2"}) {
		t.Errorf("it may tail %v", tailed)
	}
}

func TestStarStandsOnlyAfterTheBeginningOfAName(t *testing.T) {
	for entry, want := range map[string]bool{"shop": true, "shop-pr-*": true, "s*": true,
		"": false, "*": false, "*-pr": false, "a*b": false, "a**": false, "a/*": false} {
		if err := CheckScopeEntry(entry); (err == nil) != want {
			t.Errorf("%q: got %v", entry, err)
		}
	}
}
