package replica

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/store/shard"
)

func TestLogKeepsAWriteBeforeEachStampOfItsObject(t *testing.T) {
	var last lastWrites
	for _, step := range strings.Fields("a:v1 a=1 b=1 a=2 a:v2 a=3 b=2 a=4 a:v1 a=5") {
		w := shard.Write{Key: shard.WriterKey("C", step[:1]), Value: []byte(step)}
		if step[1] == '=' {
			w.Key = append(shard.ObjectPrefix("C", step[:1]), 'x')
		}
		last.add(&w)
	}

	var got []string
	for _, w := range last.all() {
		got = append(got, string(w.Value))
	}
	if got, want := strings.Join(got, " "), "a:v1 a=2 b=2 a:v2 a=4 a:v1 a=5"; got != want {
		t.Errorf("the log has %s, want %s", got, want)
	}
}
