package objects

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/ops"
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

var silentOwner = "no node answers for shard 0: node " + ring.NodeID(2).String() +
	" has not replied in time, and may be overloaded or cut off"

// newOutsider returns the Service of a node that has no replica, so that it must ask its peers.
func newOutsider(t *testing.T, peers Peers) *Service {
	r, err := ring.First(ring.ClusterID{1},
		[]ring.Member{{ID: 1, Addr: "a:1"}, {ID: 2, Addr: "b:1"}, {ID: 3, Addr: "c:1"}}, 3, 3)
	if err != nil {
		t.Fatal(err)
	}

	return &Service{operations: map[string]*operation{"put": {changes: true, repeatable: true}},
		cfg: Config{
			Node:  4,
			Ring:  func() *ring.Ring { return r },
			Owner: r.Owner,
			Peers: func() Peers { return peers },
		}}
}

func TestTimeoutNamesASlowOwner(t *testing.T) {
	for name, c := range map[string]struct {
		peers slowOwner
		want  string
	}{
		"in time":  {slowOwner{owner: 2, takes: 4 * time.Second}, "done"},
		"no owner": {slowOwner{}, "no node answers for shard 0"},
		"too slow": {slowOwner{owner: 2, takes: time.Minute}, silentOwner},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()

			body, err := newOutsider(t, c.peers).atOwner(ctx, hereRequest{Name: "put"}, new(target))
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

// slowLister is a cluster of three shards whose owner takes some time to list them.
type slowLister slowOwner

func (p slowLister) AskOften(ctx context.Context, id ring.NodeID, _ string,
	_ []byte) ([]byte, error) {
	if id != p.owner {
		return encodeJSON(objectsPart{})
	}

	select {
	case <-time.After(p.takes):
		return encodeJSON(objectsPart{Shards: []ring.ShardID{0, 1, 2}})
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func TestTimeoutOfAListingNamesASlowOwner(t *testing.T) {
	for name, c := range map[string]struct {
		peers   slowLister
		timeout time.Duration
		want    string
	}{
		"in time":  {slowLister{owner: 2, takes: 3 * time.Second}, time.Minute, "<nil>"},
		"no owner": {slowLister{}, 5 * time.Second, "no node answers for shard 0"},
		"too slow": {slowLister{owner: 2, takes: time.Minute}, 5 * time.Second, silentOwner},
		"retried":  {slowLister{owner: 2, takes: time.Minute}, 3500 * time.Millisecond, silentOwner},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()

			_, err := newOutsider(t, c.peers).gather(ctx, objectsHere{}, false, new(ops.Objects))
			if !strings.HasSuffix(fmt.Sprint(err), c.want) {
				t.Errorf("%s: got %v; want %q", name, err, c.want)
			}
		})
	}
}
