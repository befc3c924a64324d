package compose

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/email"
)

func receive(t *testing.T, from, raw string) *Received {
	t.Helper()
	m, err := Receive(email.Incoming{From: from, To: "app@a.test", Raw: strings.NewReader(raw),
		Size: int64(len(raw))})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestOnlyAnAutomaticMessageHasAChain(t *testing.T) {
	const id, auto = "<RANDOM23LOOPABCDEX1@a.test>", "Auto-Submitted: auto-generated\n"
	for raw, want := range map[string]Chain{
		"In-Reply-To: " + id:                    "",
		"Auto-Submitted: No (a person)":         "",
		"Precedence: bulk\nList-Id: <l.b.test>": "",
		"X-Auto-Response-Suppress: OOF":         "",
		"Precedence: bulk":                      unprompted,
		"X-Autoreply: yes":                      "LOOP",
		"X-Autoreply: yes\nIn-Reply-To: " + id:  "LOOPABCDE",

		auto + "Message-ID: " + id:                                         "LOOPABCDE",
		auto + "References: <0@a> " + id:                                   "LOOPABCDE",
		auto + "References: " + id + " <0@a>":                              "LOOP",
		auto + "In-Reply-To: <0@a>":                                        "LOOP",
		auto + "\nMessage-ID: <RANDOM23HOPAX1@a.test>":                     "LOOP",
		auto + "Message-ID: <0@a>":                                         unprompted,
		auto + "\nReferences: " + id:                                       unprompted,
		auto + "\nX-Loop: <RANDOM23LOOPABCDEFGHIJX1@a>\nMessage-Id: " + id: "LOOPABCDEFGHIJ",
	} {
		if got := receive(t, "ann@b.test", raw).Chain(); got != want {
			t.Errorf("%q: got %q, want %q", raw, got, want)
		}
	}
	if got := receive(t, "", "Subject: failure notice\n\n").Chain(); got != chainStart {
		t.Errorf("a bounce that returns nothing: got %q, want %q", got, chainStart)
	}
}

// Programs check an ID's form, and take either end of it as a short reference.
func TestAMarkedIDKeepsItsFormAndItsRandomEnds(t *testing.T) {
	random := strings.Repeat("Z", 36)
	form := regexp.MustCompile(`^Z{8}[A-Z2-7]{20}Z{8}$`)
	if id := MarkUnique(random); !form.MatchString(id) {
		t.Errorf("got %s", id)
	}

	for _, c := range []Chain{firstHop, chainStart, unprompted} {
		for i := range 3 {
			var err error
			c, err = c.extend([]string{strconv.Itoa(i)})
			if id := c.mark(MarkUnique(random)); err != nil || !form.MatchString(id) {
				t.Errorf("got %s, %v", id, err)
			}
		}
	}
}

func TestAProgramsMessageMayBeForwardedToItsSender(t *testing.T) {
	c := composer
	c.Cause = receive(t, "ann@b.test",
		"Auto-Submitted: auto-generated\nMessage-ID: <2@b.test>\nIn-Reply-To: <1@b.test>\n\n")
	if _, err := c.Forward("ann@b.test", nil); err != nil {
		t.Error(err)
	}
}

func FuzzEachChainEndsAndReadsBack(f *testing.F) {
	for _, raw := range []string{"", "References: <", "\nX-Loop: <RANDOM23LOOPABCDEX",
		"X-Loop: <RANDOM23LOOPAX"} {
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		c := composer
		c.Unique = strings.Repeat("Z", 36)
		c.Chain = receive(t, "", raw).Chain()
		for _, to := range []string{"a@b.test", "b@b.test", "c@b.test", "d@b.test"} {
			r, err := c.Send(Draft{From: Address{Email: "app@a.test"}, To: []Address{{Email: to}},
				Subject: new("")}, binding.EmailRules{})
			if err != nil {
				if ExplainFinal(err.Error()) == "" || c.Chain == chainStart {
					t.Error(err)
				}
				return
			}
			c.Chain = receive(t, "", "\r\n"+string(r.Raw)).Chain()
		}
		t.Errorf("the chain %q continues", c.Chain)
	})
}
