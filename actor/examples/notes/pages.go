package main

import (
	_ "embed"
	"errors"
	"html/template"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/client"
)

//go:embed page.html
var pageText string

var page = template.Must(template.New("page").Parse(pageText))

// pages serves the web pages. Anybody may open any notebook; the shop example has a login.
func pages(c *client.Client) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "/notes/my", http.StatusSeeOther)
	})
	mux.HandleFunc("GET /notes/{name}", func(w http.ResponseWriter, r *http.Request) {
		view := struct {
			Name, Words string
			Notes       []Note
		}{Name: r.PathValue("name"), Words: r.FormValue("find")}
		var err error
		view.Notes, err = actor.Call[[]Note](r.Context(), c.Object("Notebook", view.Name), "Find",
			view.Words)
		if err != nil {
			fail(w, err)
			return
		}
		if err := page.Execute(w, view); err != nil {
			slog.Info("a page was not sent", "error", err)
		}
	})
	change := func(method string, arg func(*http.Request) any) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			name := r.PathValue("name")
			err := c.Object("Notebook", name).Call(r.Context(), method, arg(r), nil)
			if err != nil {
				fail(w, err)
				return
			}
			// Redirect, so that a reload does not repeat the change.
			http.Redirect(w, r, "/notes/"+url.PathEscape(name), http.StatusSeeOther)
		}
	}
	mux.HandleFunc("POST /notes/{name}", change("Save", func(r *http.Request) any {
		return Note{ID: id(r), Title: r.FormValue("title"), Body: r.FormValue("body")}
	}))
	mux.HandleFunc("POST /notes/{name}/delete", change("Delete", func(r *http.Request) any {
		return id(r)
	}))
	// Without this protection, another site could write to its visitors' notebooks.
	return http.NewCrossOriginProtection().Handler(mux)
}

// id returns the note ID in a form, or 0 for a new note.
func id(r *http.Request) int64 {
	n, _ := strconv.ParseInt(r.FormValue("id"), 10, 64)
	return n
}

func fail(w http.ResponseWriter, err error) {
	if e, ok := errors.AsType[*actor.Error](err); ok && e.App != "" { // the class refused it
		http.Error(w, e.Message, http.StatusUnprocessableEntity)
		return
	}
	slog.Error("a call failed", "error", err)
	http.Error(w, "The notebook cannot be reached. Try again.", http.StatusServiceUnavailable)
}
