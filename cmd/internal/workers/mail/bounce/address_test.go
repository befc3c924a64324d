package bounce

import (
	"errors"
	"net/mail"
	"strings"
	"testing"
	"time"
)

const (
	base = "bounces@example.com"
	day  = 24 * time.Hour
)

var (
	key = Key("a key")
	now = time.Date(2027, 1, 4, 23, 59, 0, 0, time.UTC)
)

func TestAnAddressCarriesItsWorkerAndSender(t *testing.T) {
	for sender, want := range map[string]string{
		"":                                "",
		"Ann.Lee@Example.org":             "Ann.Lee@Example.org",
		"SRS0=a=b=c.test=d+e@example.org": "SRS0=a=b=c.test=d+e@example.org",
		"o'neil%x!y@example.org":          "o'neil%x!y@example.org",
		"Jürgen@bücher.test":              "Jürgen@bücher.test",
		"ann@[10.0.0.1]":                  "ann@[10.0.0.1]",
		`"ann lee"@example.org`:           `"ann lee"@example.org`,
		"ann lee@example.org":             `"ann lee"@example.org`,
		"a..b@c@example.org":              `"a..b@c"@example.org`,
		"ann\r@example.org":               "",

		strings.Repeat("a", 190) + "@example.org": strings.Repeat("a", 190) + "@example.org",
		strings.Repeat("a", 240) + "@example.org": "",
	} {
		address := key.Sign(base, "desk", sender, now)
		parsed, err := mail.ParseAddress(address)
		if err != nil || parsed.Address != address || len(address) > maxAddress ||
			strings.ContainsAny(address, "%!") || !IsUnder(address, base) {
			t.Errorf("%q: mail servers may refuse %s: %v", sender, address, err)
		}

		o, err := key.Verify(address, now)
		if err != nil || o.ReturnTo != want || !key.IsFrom(o, "desk") || key.IsFrom(o, "shop") {
			t.Errorf("%q: %s gives %+v, %v", sender, address, o, err)
		}
		for _, folded := range []string{strings.ToUpper(address), strings.ToLower(address)} {
			o, err := key.Verify(folded, now)
			if err != nil || !strings.EqualFold(o.ReturnTo, want) || !key.IsFrom(o, "desk") {
				t.Errorf("%q: %s gives %+v, %v", sender, folded, o, err)
			}
		}
	}
}

func TestTheFormatOfAddressesNeverChanges(t *testing.T) {
	const want = "bounces+b=y3jepu6humg2e4nd6r=firstname.lastname=companyname.test@example.com"
	got := key.Sign(base, "desk", "firstname.lastname@companyname.test", now)
	if got != want || strings.Index(got, "@") > 64 {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestNoPartOfAnAddressCanBeChanged(t *testing.T) {
	address := key.Sign(base, "desk", "ann@example.org", now)
	forged := []string{base, strings.Replace(address, "=ann=example.org", "", 1),
		Key("another").Sign(base, "desk", "ann@example.org", now)}
	for i := range address {
		letter := "q"
		if address[i] == 'q' {
			letter = "r"
		}
		forged = append(forged, address[:i]+letter+address[i+1:])
	}

	for _, address := range forged {
		if _, err := key.Verify(address, now); !errors.Is(err, ErrForged) {
			t.Errorf("%s: got %v", address, err)
		}
	}
	if _, err := Key(nil).Verify(Key(nil).Sign(base, "desk", "", now), now); err == nil {
		t.Error("a cluster without a key accepts a signature")
	}
}

func TestAnAddressOutlivesTheRetriesAndThenExpires(t *testing.T) {
	address := key.Sign(base, "desk", "ann@example.org", now)
	for age, want := range map[time.Duration]error{-2 * day: nil, 14 * day: nil,
		15 * day: ErrExpired, 1024 * day: ErrExpired} {
		if _, err := key.Verify(address, now.Add(age)); !errors.Is(err, want) {
			t.Errorf("after %v: got %v, want %v", age, err, want)
		}
	}
}

func FuzzAddress(f *testing.F) {
	f.Add("ann@example.org")
	f.Add(key.Sign(base, "desk", "a b@example.org", now))
	f.Fuzz(func(t *testing.T, text string) {
		key.Verify(text, now)
		o, err := key.Verify(key.Sign(base, "desk", text, now), now)
		if err != nil || strings.ContainsAny(o.ReturnTo, "\r\n") {
			t.Errorf("got %+v, %v", o, err)
		}
	})
}
