package foreign

import (
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
)

func FuzzEncode(f *testing.F) {
	for _, text := range []string{`[1,"a",{"number":"-0"}]`, `[2,{"bytes":"aGk="}]`, `{"bytes":""}`,
		`{"units":[55357,55357,56832]}`, `[8,0,[0,[9,0]]]`, `[3,8.64e15]`, `[15]`} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		stored, err := Encode(text)
		if err != nil {
			return
		}
		if _, err := value.Decode(stored); err != nil {
			t.Errorf("%s is stored as %x, which cannot be read: %v", text, stored, err)
		}
	})
}
