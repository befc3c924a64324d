package nodetest

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// onDisk returns all files of a node's database, joined.
func onDisk(t *testing.T, m *member) (all []byte) {
	t.Helper()
	names, err := m.disk.List("/data/db")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		f, err := m.disk.Open("/data/db/" + name)
		if err != nil {
			continue // Pebble has just removed it
		}
		b, err := io.ReadAll(f)
		_ = f.Close()
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, b...)
	}
	return all
}

func randomValue(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func callMaps(t *testing.T, c *Cluster, objects int, method string, arg any) {
	t.Helper()
	for i := range objects {
		err := c.Client().Object("Map", fmt.Sprint(i)).Call(t.Context(), method, arg, nil)
		if err != nil {
			t.Fatal(err)
		}
	}
}

// TestSpaceComesBack: deleted values leave every node, with no further write. The nodes work on
// afterwards, and start from their empty logs.
func TestSpaceComesBack(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 3, stock.Map())
		value := randomValue(100 << 10)
		callMaps(t, c, 30, "Put", map[string]any{"gone": value, "kept": "here"})
		if !bytes.Contains(onDisk(t, c.members[0]), value[1000:1032]) {
			t.Fatal("the test does not find the value while it is stored")
		}
		callMaps(t, c, 30, "Delete", []string{"gone"})
		for began, i := time.Now(), 0; i < c.Len(); {
			all := onDisk(t, c.members[i])
			if len(all) < 500<<10 && !bytes.Contains(all, value[1000:1032]) {
				i++
				continue
			}
			if time.Since(began) > 5*time.Minute {
				t.Fatalf("node %d has %d bytes, or the value", i, len(all))
			}
			time.Sleep(10 * time.Second)
		}
		for i := range c.Len() {
			c.Kill(i)
		}
		c.Restart(0, 1, 2)
		var got map[string]string
		err := c.Client().Object("Map", "7").Call(t.Context(), "Get", []string{"gone", "kept"}, &got)
		if err != nil || len(got) != 1 || got["kept"] != "here" {
			t.Errorf("after a restart: %v, %v", got, err)
		}
		callMaps(t, c, 30, "Put", map[string]any{"more": 1})
		if v, err := admin.VerifyCluster(t.Context(), c.Client(), "", nil); err != nil || !v.OK {
			t.Errorf("%+v, %v", v, err)
		}
	})
}

// TestLogsWaitForANodeThatIsAway: after a reboot of some minutes, a node needs no snapshot.
func TestLogsWaitForANodeThatIsAway(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 3, stock.Map())
		c.Kill(2)
		callMaps(t, c, 30, "Put", map[string]any{"a": 1})
		time.Sleep(100 * time.Second)
		c.Restart(2)
		awaitReady(t, c, 2)
		for i, m := range c.members {
			if bytes.Contains([]byte(m.log.String()), []byte("sending a snapshot")) {
				t.Errorf("node %d has sent a snapshot", i)
			}
		}
	})
}
