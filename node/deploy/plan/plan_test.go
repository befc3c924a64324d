package plan

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
)

// Processes of different versions must agree on the buckets.
func TestBuckets(t *testing.T) {
	if got := fmt.Sprint(Bucket("Room", "lobby"), Bucket("Room", "1"),
		Bucket("ann")); got != "28 2 68" {
		t.Errorf("got %s", got)
	}
	next := 0
	for i := range 10_000 {
		if (Split{Next: "b", Percent: 25}).TakesNext(Bucket("Room", fmt.Sprint(i))) {
			next++
		}
	}
	if next < 2350 || next > 2650 {
		t.Errorf("25 %% are %d of 10,000", next)
	}
}

func TestHost(t *testing.T) {
	for in, want := range map[string]string{"Chat.Example.com.:8080": "chat.example.com",
		"[::1]:80": "[::1]", "[::1]": "[::1]", "a": "a", "": ""} {
		if got := Host(in); got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
}

func TestAwait(t *testing.T) {
	reports := []Report{{"a", 1, map[string]string{"x": "", "y": "it throws"}}, {"b", 2, nil}}
	missing, err := Await(reports, "x")
	_, failed := Await(reports, "y")
	const want = "[b] <nil> a cannot load it: it throws [a]"
	if got := fmt.Sprint(missing, " ", err, " ", failed, " ", Behind(reports, 2)); got != want {
		t.Errorf("got %s", got)
	}
}

func TestAdoptRefusesOtherIDs(t *testing.T) {
	var a, b, c player
	a.do(strings.Fields("deploy chat a code=Room v1:+Room"))
	b.do(strings.Fields("announce other deploy chat a code=Room v1:+Room"))
	b.do(strings.Fields("switch other"))
	c.do(strings.Fields("deploy chat a code=Old v1:+Old"))
	c.do(strings.Fields("deploy chat b code=Room v1:+Old v2:Old>Room"))
	revision := a.t.Head.Revision
	if err := a.t.Adopt(a.t.Names.clone()); err != nil {
		t.Errorf("its own names: %v", err)
	}
	if a.t.Adopt(b.t.Names) == nil || a.t.Adopt(c.t.Names) == nil || a.t.Head.Revision != revision {
		t.Errorf("other names are adopted: %+v", a.t.Names)
	}
}

// TestRandomHistories mixes the steps of many deployments, and holds what must always be true.
func TestRandomHistories(t *testing.T) {
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 0))
		pick := func(all ...string) string { return all[r.IntN(len(all))] }
		var p player
		secrets := map[string][]byte{}
		for i := range 150 {
			worker := pick("x", "y")
			command := pick(
				fmt.Sprint("announce ", i, " rollback ", worker, " ", pick("", "a", "b")),
				fmt.Sprint("announce ", i, " put ", worker, " KEY hush"),
				fmt.Sprint("abort ", i-r.IntN(4)),
				fmt.Sprint("switch ", i-r.IntN(4)), fmt.Sprint("switch ", i-1),
				fmt.Sprint("announce ", i, " deploy ", worker, " ", pick("a", "b", fmt.Sprint("v",
					i)),
					" hosts=", worker, " percent=", pick("0", "30", "100", "100"), " ",
					pick("code=A bind=A", "code=A,B bind=B", "code=B exports=A:renamed>B,B",
						"code=B exports=A:deleted,B", "code=A exports=B:deleted,A",
						"code=Counter bind=Counter")))
			before, _ := json.Marshal(&p.t)
			head := p.t.Head
			p.do(strings.Fields(command))
			after, _ := json.Marshal(&p.t)
			if bytes.Equal(before, after) != (head.Revision == p.t.Head.Revision) {
				t.Fatalf("seed %d: %s: the revision does not tell whether the table has changed",
					seed,
					command)
			}
			if wrong := check(&p.t, secrets); wrong != "" {
				t.Fatalf("seed %d: %s: %s\n%s", seed, command, wrong, &p.out)
			}
		}
	}
}

func check(t *Table, secrets map[string][]byte) string {
	for name, c := range t.Names.Classes {
		if secrets[name] == nil {
			secrets[name] = c.Secret
		}
	}
	for name, secret := range secrets {
		if !bytes.Equal(secret, t.Names.Classes[name].Secret) {
			return name + " has lost its secret"
		}
	}
	for _, w := range t.Workers {
		running := w.Running()
		if w.Split.Next != "" && (len(running) != 2 || !maps.Equal(running[0].Classes,
			running[1].Classes)) {
			return "the versions of a split have other classes"
		}
		for _, v := range running {
			for name, export := range v.Classes {
				if c := t.Names.Classes[name]; c.Deleted || c.Worker != w.Name ||
					c.Export != export {
					return fmt.Sprintf("%s runs %s as %s, which is %+v", w.Name, name, export, c)
				}
			}
		}
	}
	if b, _ := json.Marshal(t.Redacted()); bytes.Contains(b, []byte("hush")) {
		return "the redacted table has a secret"
	}
	return ""
}
