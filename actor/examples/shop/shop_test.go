//go:build slow

package main

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

func withShop(t *testing.T, f func(url string)) {
	t.Helper()
	pages := func(c *client.Client) http.Handler { return newShop(c, "secret") }
	browser.Serve(t, classes(), pages, f)
}

func TestStrangers(t *testing.T) {
	withShop(t, func(url string) {
		for _, c := range []struct{ name, cookie, origin, path string }{
			{"without a login", "", "", "/buy"},
			{"with a login of their own make", sessions{"guessed"}.sign("99999999999 ann"), "",
				"/buy"},
			{"with an old login", sessions{"secret"}.sign("1 ann"), "", "/buy"},
			{"from another page", sessions{"secret"}.sign("99999999999 ann"),
				"https://evil.example", "/buy"},
		} {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url+c.path, nil)
			if err != nil {
				t.Fatal(err)
			}
			r.AddCookie(&http.Cookie{Name: cookieName, Value: c.cookie})
			if c.origin != "" {
				r.Header.Set("Origin", c.origin)
			}
			res, err := http.DefaultClient.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			res.Body.Close()
			if res.StatusCode != http.StatusUnauthorized && res.StatusCode != http.StatusForbidden {
				t.Errorf("%s: %s", c.name, res.Status)
			}
		}
	})
}

// A customer buys something in a real browser.
func TestShopInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	withShop(t, func(url string) {
		b := browser.Start(t)
		login(b, url, "tea", "#customer")
		for n := range firstDelivery {
			b.Do(chromedp.Click("#Teapot button"),
				chromedp.WaitVisible(fmt.Sprintf("#cart li:nth-child(%d)", n+1)))
		}
		if sold, cart := b.Text("#Teapot small"), b.Text("#cart"); sold != "sold out" ||
			strings.Count(cart, "Teapot") != firstDelivery {
			t.Errorf("after three teapots: %q, and %q in the cart", sold, cart)
		}
		b.Picture("SHOP_PICTURE")
		const ask = `import("/v1/ringfence.js").then(m => m.object("Product", "Teapot").Left())`
		if left, err := chromedp.Run(b.Ctx,
			chromedp.Evaluate[int](ask, chromedp.EvalAwaitPromise)); err != nil || left != 0 {
			t.Errorf("the page's own call says that %d are left, %v", left, err)
		}
		b.Do(chromedp.Click("#buy"), chromedp.WaitVisible("p[role=status]"))
		if message := b.Text("p[role=status]"); !strings.HasSuffix(message,
			"Teapot, Teapot, Teapot") {
			t.Errorf("after buying: %q", message)
		}
		b.Do(chromedp.Click("header button"), chromedp.WaitVisible("[name=name]"))
		login(b, url, "coffee", "p[role=status]")
		if message := b.Text("p[role=status]"); message != "this is not the password of Ann <b>" {
			t.Errorf("with a wrong password: %q", message)
		}
	})
}

func login(b browser.Tab, url, password, then string) {
	b.Do(chromedp.Navigate(url), chromedp.SendKeys("[name=name]", "Ann <b>"),
		chromedp.SendKeys("[name=password]", password),
		chromedp.Click("form button"), chromedp.WaitVisible(then))
}
