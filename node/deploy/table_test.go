package deploy

import (
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

type fields = map[string]any

func encodeFields(t *testing.T, values map[string]fields) map[string][]byte {
	t.Helper()
	encoded := map[string][]byte{}
	for key, v := range values {
		b, err := actor.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		encoded[key] = b
	}
	return encoded
}

func TestShelvedVersionsReturnToTheirPlaces(t *testing.T) {
	table, err := decodeTable(encodeFields(t, map[string]fields{keyHead: {"format": 2},
		"worker/shop": {"name": "shop", "versions": []fields{{"id": "a"}, {"id": "c"}},
			"uploads": []fields{{"id": "b", "shelved": 2}, {"id": "upload"}}}}))
	if err != nil {
		t.Fatal(err)
	}

	w, got := table.Workers["shop"], ""
	for _, v := range w.Versions {
		got += fmt.Sprint(v.ID, v.Shelved)
	}
	if got != "a0b0c0" || len(w.Uploads) != 1 {
		t.Errorf("got the versions %s and the uploads %+v", got, w.Uploads)
	}
}

func TestAnnouncementThatHidesAWorkerIsReadInBothForms(t *testing.T) {
	plain := fields{"id": "one", "worker": fields{"name": "shop"}, "hides": "auth"}
	for _, stored := range []fields{plain, {"hiding": plain}} {
		table, err := decodeTable(encodeFields(t, map[string]fields{"pending/one": stored}))
		if err != nil || len(table.Pending) != 1 || table.Pending[0].Hides != "auth" {
			t.Errorf("%v: got %+v, %v", stored, table, err)
		}
	}
}
