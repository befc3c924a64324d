package js_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

func TestClassChoosesHowLongItKeepsIdempotencyKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
			export class Usual extends DurableObject {
				count() {
					const n = (this.ctx.storage.kv.get("n") ?? 0) + 1
					this.ctx.storage.kv.put("n", n)
					return n
				}
			}
			export class Brief extends Usual { static idempotencyTtl = 60 }`)
		count := func(class string, key int) int {
			n, err := actor.Call[int](t.Context(), w.Ref(class+"/a"), "count", nil,
				actor.Idempotent(fmt.Sprint(key)))
			if err != nil {
				t.Fatal(err)
			}
			return n
		}

		for class, want := range map[string]int{"Usual": 1, "Brief": actor.IdempotentKeys + 2} {
			for key := range actor.IdempotentKeys + 1 {
				count(class, key)
			}
			time.Sleep(59 * time.Second) // virtual
			if n := count(class, 0); n != 1 {
				t.Errorf("%s: a repeat within a minute gives %d", class, n)
			}
			time.Sleep(2 * time.Second)
			if n := count(class, 0); n != want {
				t.Errorf("%s: a repeat after a minute gives %d, want %d", class, n, want)
			}
		}
	})
}

// A deployment loads its code, so it is refused.
func TestCodeWithAnInvalidTimeForKeysDoesNotLoad(t *testing.T) {
	t.Parallel()
	for _, ttl := range []string{`"7d"`, "0", "0.5", "1e12"} {
		synctest.Test(t, func(t *testing.T) {
			w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
				export class Sound extends DurableObject { one() { return 1 } }
				export class Wrong extends DurableObject { static idempotencyTtl = `+ttl+` }`)
			if got := w.Call("Sound/a", "one", nil); !strings.Contains(got, "Wrong.idempotencyTtl must") {
				t.Errorf("%s: %s", ttl, got)
			}
		})
	}
}
