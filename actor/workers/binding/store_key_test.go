package binding

import "testing"

// Users keep these in their Wrangler files.
func TestDerivedIDsNeverChange(t *testing.T) {
	for got, want := range map[string]string{
		DeriveID(D1, "notes"):    "d7fc926c-4740-496b-8a4f-df003913c6c7",
		DeriveID(KV, "settings"): "bd147e70bd2341e4a7eecb3db6018f9e",
	} {
		if got != want || !IsDerivedID(got) || IsDerivedID("0"+got[1:]) {
			t.Errorf("got %s, want %s with its check digits", got, want)
		}
	}
}
