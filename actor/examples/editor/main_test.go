//go:build slow

package main

import (
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestAfter: two edits at the same time keep what both have put, in whatever order they come.
func TestAfter(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for range 10_000 {
		const text = "0123456789"
		edit := func(put string) Edit {
			at := rng.IntN(len(text) + 1)
			return Edit{At: at, Cut: rng.IntN(len(text) - at + 1), Put: put}
		}
		a, b := edit("A"), edit("BB")
		got := b.after(a).apply(a.apply(text))
		for i, digit := range text {
			cut := func(e Edit) bool { return i >= e.At && i < e.At+e.Cut }
			if strings.ContainsRune(got, digit) == (cut(a) || cut(b)) {
				t.Fatalf("%+v and then %+v: %q", a, b, got)
			}
		}
		if !strings.Contains(got, "A") || !strings.Contains(got, "BB") {
			t.Fatalf("%+v and then %+v: %q", a, b, got)
		}
	}
}

// Two people type into one text in a real browser, without waiting for each other.
func TestEditorInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	browser.Serve(t, classes(), pages, func(url string) {
		one := browser.Start(t)
		two := one.New()
		for _, tab := range []browser.Tab{one, two} {
			tab.Do(chromedp.Navigate(url))
			tab.Until(`!document.querySelector("textarea").disabled`)
		}
		one.Do(chromedp.SendKeys("[aria-label=text]", "-"))
		two.Until(`document.querySelector("textarea").value === "-"`)
		// Each types 30 letters at its own end of the text. Timers would be slow in the tab behind.
		const typing = `(async () => {
			const field = document.querySelector("textarea")
			for (let i = 0; i < 30; i++) {
				field.value = LETTER
				field.dispatchEvent(new Event("input"))
				await fetch("/v1/ringfence.js")
			}
		})(); true`
		one.Until(strings.Replace(typing, "LETTER", `"a" + field.value`, 1))
		two.Until(strings.Replace(typing, "LETTER", `field.value + "b"`, 1))
		want := strings.Repeat("a", 30) + "-" + strings.Repeat("b", 30)
		for _, tab := range []browser.Tab{one, two} {
			tab.Until(`document.querySelector("textarea").value.length >= 61`)
			if got := tab.Value("[aria-label=text]"); got != want {
				t.Errorf("the text is %q", got)
			}
		}
	})
}

// The limit counts letters, not bytes.
func TestMaxLetters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		text := actortest.New[*Text](t, classes()[0], "a")
		s, err := text.Connect(t.Context(), &actor.SocketRequest{})
		if err != nil {
			t.Fatal(err)
		}
		for i, e := range []Edit{{ID: "fits", Put: strings.Repeat("ü", maxLetters)},
			{ID: "one more", Put: "x"}} {
			err := s.Send(t.Context(), message(e))
			synctest.Wait()
			if _, closed := s.Closed(); closed != (i == 1) {
				t.Fatalf("%s: closed is %v, %v", e.ID, closed, err)
			}
		}
	})
}

// Pending edits keep what somebody else has put at the same position.
func TestPageTie(t *testing.T) {
	node, err := exec.LookPath("node")
	if err != nil {
		t.Skip("Node.js is not installed")
	}
	html := string(page)
	script := html[strings.Index(html, "let base"):strings.Index(html, "function show")] + `
		pending = [{ at: 0, cut: 0, put: "a" }, { at: 0, cut: 1, put: "" }]
		take({ at: 0, cut: 0, put: "X" })
		console.log(pending.reduce(apply, base))`
	out, err := exec.CommandContext(t.Context(), node, "-e", script).CombinedOutput()
	if err != nil || string(out) != "X\n" {
		t.Errorf("the text is %q, %v", out, err)
	}
}
