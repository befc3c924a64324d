package admin

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// slowOwner is a shard whose owner takes some time. The other replicas refer to it at once.
type slowOwner struct {
	Peers
	owner ring.NodeID
	takes time.Duration
}

func (p slowOwner) AskOften(ctx context.Context, id ring.NodeID, _ string,
	_ []byte) ([]byte, error) {
	if id != p.owner {
		return msgpack.Marshal(&hereAnswer{Elsewhere: true})
	}

	select {
	case <-time.After(p.takes):
		return msgpack.Marshal(&hereAnswer{Body: []byte("done")})
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func TestTimeoutNamesASlowOwner(t *testing.T) {
	r, err := ring.First(ring.ClusterID{1},
		[]ring.Member{{ID: 1, Addr: "a:1"}, {ID: 2, Addr: "b:1"}, {ID: 3, Addr: "c:1"}}, 3, 3)
	if err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		peers slowOwner
		want  string
	}{
		"in time":  {slowOwner{owner: 2, takes: 4 * time.Second}, "done"},
		"no owner": {slowOwner{}, "no node answers for shard 0"},
		"too slow": {slowOwner{owner: 2, takes: time.Minute}, "no node answers for shard 0: node " +
			ring.NodeID(2).String() + " has not replied in time, and may be overloaded or cut off"},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := &Admin{operations: map[string]*operation{"put": {changes: true, repeatable: true}},
				cfg: Config{
					Node:   4,
					Ring:   func() *ring.Ring { return r },
					Groups: func() Groups { return nil },
					Peers:  func() Peers { return c.peers },
				}}
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()

			body, err := a.atOwner(ctx, hereRequest{Name: "put"}, new(target))
			got := string(body)
			if transport.CodeOf(err) == transport.CodeBusy {
				got = err.Error()
			}
			if !strings.HasSuffix(got, c.want) {
				t.Errorf("%s: got %q, %v; want %q", name, body, err, c.want)
			}
		})
	}
}
