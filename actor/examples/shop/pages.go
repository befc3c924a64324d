package main

import (
	_ "embed"
	"errors"
	"html/template"
	"log/slog"
	"net/http"
	"net/url"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/web"
)

//go:embed page.html
var pageText string

var page = template.Must(template.New("page").Parse(pageText))

// offer has the keys of the products that the shop sells.
var offer = []string{"Teapot", "Umbrella", "Lantern"}

// shop serves the web pages.
type shop struct {
	client *client.Client
	sessions
}

func newShop(c *client.Client, secret string) http.Handler {
	s := &shop{c, sessions{secret}}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.show)
	mux.HandleFunc("POST /login", s.login)
	mux.HandleFunc("POST /logout", func(w http.ResponseWriter, r *http.Request) {
		s.end(w)
		home(w, r, "")
	})
	mux.HandleFunc("POST /cart/{product}", s.known(s.add))
	mux.HandleFunc("POST /buy", s.known(s.buy))
	// Without this protection, another site could place orders on behalf of its visitors.
	return http.NewCrossOriginProtection().Handler(mux)
}

type product struct {
	Name string
	Left int
}

func (s *shop) show(w http.ResponseWriter, r *http.Request) {
	view := struct {
		Customer, Message string
		Products          []product
		Cart              []string
	}{Customer: s.name(r), Message: r.FormValue("message")}
	for _, name := range offer {
		left, err := actor.Call[int](r.Context(), s.client.Object("Product", name), "Left", nil)
		if err != nil {
			fail(w, err)
			return
		}
		view.Products = append(view.Products, product{name, left})
	}
	if view.Customer != "" {
		cart, err := actor.Call[Content](r.Context(), s.client.Object("Cart", view.Customer),
			"Content", nil)
		if err != nil {
			fail(w, err)
			return
		}
		view.Cart = cart.Products
	}
	if err := page.Execute(w, view); err != nil {
		slog.Info("a page was not sent", "error", err)
	}
}

func (s *shop) login(w http.ResponseWriter, r *http.Request) {
	name, password := strings.TrimSpace(r.FormValue("name")), r.FormValue("password")
	if name == "" || password == "" {
		home(w, r, "Give a name and a password.")
		return
	}
	if err := s.client.Object("Account", name).Call(r.Context(),
		"Login", password, nil); err != nil {
		say(w, r, err)
		return
	}
	s.begin(w, r, name)
	home(w, r, "")
}

func (s *shop) add(w http.ResponseWriter, r *http.Request) {
	if err := s.client.Object("Cart", web.Caller(r).Name).Call(r.Context(), "Add",
		r.PathValue("product"), nil); err != nil {
		say(w, r, err)
		return
	}
	home(w, r, "")
}

func (s *shop) buy(w http.ResponseWriter, r *http.Request) {
	bought, err := actor.Call[[]string](r.Context(), s.client.Object("Cart", web.Caller(r).Name),
		"Buy", nil)
	if err != nil {
		say(w, r, err)
		return
	}
	home(w, r, "Thank you! On their way: "+strings.Join(bought, ", "))
}

// home redirects to the page, so that a reload repeats nothing.
func home(w http.ResponseWriter, r *http.Request, message string) {
	to := "/"
	if message != "" {
		to += "?message=" + url.QueryEscape(message)
	}
	http.Redirect(w, r, to, http.StatusSeeOther)
}

// say tells the customer why an object has refused something. It passes other errors to fail.
func say(w http.ResponseWriter, r *http.Request, err error) {
	if e, ok := errors.AsType[*actor.Error](err); ok && e.App != "" {
		home(w, r, e.Message)
		return
	}
	fail(w, err)
}

func fail(w http.ResponseWriter, err error) {
	slog.Error("the shop does not work", "error", err)
	http.Error(w, "The shop is closed for a moment. Please come again.",
		http.StatusServiceUnavailable)
}
