//go:build slow

package workerstest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// chat returns a copy of the example.
func chat(t *testing.T) string {
	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS("../../../../actor/examples/workers-chat")))
	return dir
}

// shout changes the chat, so that it stores messages in capitals.
func shout(t *testing.T, dir string) {
	code, err := os.ReadFile(filepath.Join(dir, "src/worker.js"))
	check(t, err)
	save(t, dir, files{"src/worker.js": strings.Replace(string(code),
		"text.slice(", "text.toUpperCase().slice(", 1)})
}

func join(tab browser.Tab, url, name string) {
	tab.Do(chromedp.Navigate(url), chromedp.SendKeys("#name", name), chromedp.Click("#join button"))
	tab.Until(`document.querySelector("#status").textContent.startsWith("Here")`)
}

func say(tab browser.Tab, text string) {
	tab.Do(chromedp.SendKeys("#text", text), chromedp.Click("#say button"))
}

func sees(tab browser.Tab, lines ...string) {
	tab.Until(`[...document.querySelectorAll("#messages li")].map(li => li.textContent)` +
		`.join("|") === "` + strings.Join(lines, "|") + `"`)
}

func TestChatInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	dir := chat(t)
	ann := browser.Start(t)
	ben := ann.New()
	d := startDev(t, dir)
	join(ann, d.url, "ann")
	say(ann, "hello")
	sees(ann, "ann hello")
	join(ben, d.url, "ben <i>")
	sees(ben, "ann hello")
	ann.Until(`document.querySelector("#status").textContent === "Here: ann, ben <i>"`)

	// The sockets must outlive new code: from here on, this page cannot open another.
	ann.Until(`(WebSocket = { OPEN: 1 }, true)`)
	shout(t, dir)
	d.wait("Deployed")
	say(ben, "hi <b>")
	sees(ann, "ann hello", "ben <i> HI <B>")
	ann.Picture("CHAT_PICTURE")
	ben.Do(chromedp.Navigate("about:blank"))
	ann.Until(`document.querySelector("#status").textContent === "Here: ann"`)
}
