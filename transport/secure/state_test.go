package secure

import (
	"strings"
	"testing"
	"time"
)

func TestExpiring(t *testing.T) {
	now := time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		life, left time.Duration
		expiring   bool
		text       string
	}{
		{day, day, false, "expires in 24 hours, on 2030-01-03 00:00:00"},
		{day, 8 * time.Hour, false, "expires in 8 hours"}, // when cert-manager renews
		{day, 4 * time.Hour, true, "expires in 4 hours"},
		{time.Hour, 10 * time.Minute, true, "expires in 10 minutes"},
		{time.Hour, time.Second, true, "expires in less than 2 minutes"},
		{365 * day, 15 * day, false, "expires in 15 days"},
		{365 * day, 14 * day, true, "expires in 14 days"},
		{365 * day, 0, true, "expired on 2030-01-02 00:00:00"},
		{day, 2 * day, true, "is valid only from 2030-01-03 00:00:00"},
	} {
		s := State{NotBefore: now.Add(c.left - c.life), NotAfter: now.Add(c.left)}
		if s.Expiring(now) != c.expiring || !strings.HasPrefix(s.Expiry(now), c.text) {
			t.Errorf("%v of %v left: %v, %q", c.left, c.life, s.Expiring(now), s.Expiry(now))
		}
	}
	if s := (State{Kind: KindToken}); s.Expiring(now) || s.Expiry(now) != "" ||
		!s.WarnFrom().IsZero() {
		t.Error("a state without dates expires")
	}
}
