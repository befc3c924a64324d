package main

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/web"
)

const (
	cookieName  = "shop"
	sessionTime = 24 * time.Hour
)

// sessions keeps the customer's name in a signed cookie, so that every gateway knows it.
type sessions struct{ secret string }

func (s sessions) sign(text string) string {
	m := hmac.New(sha256.New, []byte(s.secret))
	m.Write([]byte(text))
	return base64.RawURLEncoding.EncodeToString([]byte(text)) + "." +
		base64.RawURLEncoding.EncodeToString(m.Sum(nil))
}

func (s sessions) begin(w http.ResponseWriter, r *http.Request, name string) {
	value := s.sign(fmt.Sprintf("%d %s", time.Now().Add(sessionTime).Unix(), name))
	http.SetCookie(w, &http.Cookie{Name: cookieName, Value: value, Path: "/",
		MaxAge:   int(sessionTime.Seconds()),
		HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: r.TLS != nil})
}

func (s sessions) end(w http.ResponseWriter) {
	http.SetCookie(w, &http.Cookie{Name: cookieName, Path: "/", MaxAge: -1})
}

// name returns the customer's name, or "" if the request has no valid session.
func (s sessions) name(r *http.Request) string {
	c, err := r.Cookie(cookieName)
	if err != nil {
		return ""
	}
	encoded, _, _ := strings.Cut(c.Value, ".")
	text, err := base64.RawURLEncoding.DecodeString(encoded)
	if err != nil || !hmac.Equal([]byte(s.sign(string(text))), []byte(c.Value)) {
		return ""
	}
	var until int64
	if _, err := fmt.Sscan(string(text), &until); err != nil || time.Now().Unix() > until {
		return ""
	}
	_, name, _ := strings.Cut(string(text), " ")
	return name
}

// known passes only requests of customers on to next, which gets the name from web.Caller.
func (s sessions) known(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		name := s.name(r)
		if name == "" {
			http.Error(w, "log in first", http.StatusUnauthorized)
			return
		}
		next(w, web.WithCaller(r, actor.Principal{Role: "customer", Name: name}))
	}
}
