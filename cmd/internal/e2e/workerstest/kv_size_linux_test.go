//go:build slow

package workerstest

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
)

var kvKeys = flag.Int("kv.keys", 5000, "the number of keys in TestKVHoldsManyKeys")

func TestKVHoldsManyKeys(t *testing.T) {
	t.Parallel()
	c := startKVCluster(t, 3)
	file, err := os.Create(filepath.Join(c.project, "keys.json"))
	check(t, err)
	w, separator := bufio.NewWriter(file), "["
	for i := range *kvKeys {
		n := i * 104729 % *kvKeys // a prime, which shuffles the keys
		fmt.Fprintf(w, `%s{"key": "k%09d", "value": "%0100d", "metadata": 1, "expiration_ttl": %d}`,
			separator, n, n, n%2*86400)
		separator = ",\n"
	}
	check(t, errors.Join(w.WriteByte(']'), w.Flush(), file.Close()))

	run := func(line string) (out []byte) {
		p := program(t, c.project, append(strings.Fields(line+" --binding SETTINGS"), c.flags...)...)
		p.Stderr = t.Output()
		measureUse(c, line, func() { out, err = p.Output() })
		check(t, err)
		t.Logf("the command's peak RSS: %d KiB", p.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
		return out
	}
	run("kv bulk put keys.json")
	var keys []struct{ Name string }
	check(t, json.Unmarshal(run("kv key list"), &keys))
	for i := range *kvKeys {
		if len(keys) != *kvKeys || keys[i].Name != fmt.Sprintf("k%09d", i) {
			t.Fatalf("the list has %d keys, and lacks number %d", len(keys), i)
		}
	}
	c.answers("", "/get/"+keys[len(keys)-1].Name, fmt.Sprintf("%0100d", len(keys)-1))

	measureUse(c, "5,000 concurrent puts on each node in turn", func() {
		c.answers("", "/burst/last", "4999")
	})
	measureUse(c, "two puts of 25 MiB at once", func() {
		var puts sync.WaitGroup
		for _, n := range c.All[:2] { // a third would exceed the mailbox
			puts.Go(func() {
				if status, body, err := fetch(n, "", "/large/last"); body != "4999" {
					t.Errorf("got %d %q, %v", status, body, err)
				}
			})
		}
		puts.Wait()
	})
}
