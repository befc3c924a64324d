package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

const (
	callers   = 8
	batchSize = 16 // objects in a request
)

var web = http.Client{Timeout: time.Minute,
	Transport: &http.Transport{MaxIdleConnsPerHost: callers}}

// cluster is three nodes with a backup, and a project.
type cluster struct {
	binary, dir string
	nodes       []*exec.Cmd
	servers     []string
	client      *client.Client
}

func address(node, offset int) string { return fmt.Sprint("127.0.0.1:", *port+10*node+offset) }

// startCluster returns a cluster that the caller must stop, also after an error.
func startCluster(binary, dir string) (c *cluster, err error) {
	c = &cluster{dir: filepath.Join(dir, "project")}
	if c.binary, err = filepath.Abs(binary); err != nil {
		return c, err
	}
	backup := filepath.Join(dir, "backup")
	if err := errors.Join(os.Mkdir(c.dir, 0o755), os.Mkdir(backup, 0o755)); err != nil {
		return c, err
	}
	for i := range 3 {
		n := exec.Command(c.binary, "node", "--data", filepath.Join(dir, fmt.Sprint(i)),
			"--workers", "--listen", address(i, 0), "--gossip", address(i, 1),
			"--web", address(i, 5), "--http", "off", "--join", address(0, 1),
			"--bootstrap-expect", "3", "--backup", backup, "--shards", fmt.Sprint(*shards),
			"--timing", "slow", "--log-level", "error")
		n.Stderr = os.Stderr
		if err := n.Start(); err != nil {
			return c, err
		}
		c.nodes, c.servers = append(c.nodes, n), append(c.servers, address(i, 0))
	}

	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(time.Second) {
		if _, err = c.output("backup", "now"); err == nil {
			c.client, err = client.Dial(context.Background(), c.servers, nil)
			break
		}
	}
	return c, err
}

func (c *cluster) stop() {
	if c.client != nil {
		c.client.Close()
	}
	for _, n := range c.nodes {
		_ = n.Process.Kill() // it may be dead
		_ = n.Wait()
	}
}

func (c *cluster) command(args ...string) *exec.Cmd {
	cmd := exec.Command(c.binary, append(args, "--server", strings.Join(c.servers, ","))...)
	cmd.Dir = c.dir
	return cmd
}

func (c *cluster) output(args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := c.command(args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", args[0], err, &stderr)
	}
	return out, err
}

func (c *cluster) deploy(isBad bool, flags ...string) (version string, _ error) {
	err := errors.Join(os.WriteFile(filepath.Join(c.dir, "wrangler.json"), []byte(config), 0o644),
		os.WriteFile(filepath.Join(c.dir, "w.js"), fmt.Appendf(nil, code, isBad), 0o644))
	if err != nil {
		return "", err
	}
	out, err := c.output(append([]string{"deploy", "--json"}, flags...)...)
	if err != nil {
		return "", err
	}
	var deployed struct{ Version string }
	err = json.Unmarshal(out, &deployed)
	return deployed.Version, err
}

func (c *cluster) isClosed(key string) bool {
	i, err := ops.At(c.client, c.servers[0]).Inspect(context.Background(), "Cart/"+key)
	return err == nil && i.Closed != nil
}

// cart is the answer of one object.
type cart struct {
	ID    string
	Total int
}

// call calls a method of the objects from first up to end.
func (c *cluster) call(node int, method string, first, end int) (all []cart, _ error) {
	resp, err := web.Get(fmt.Sprintf("http://%s/%s/%d/%d", address(node, 5), method, first, end))
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %.200s, %v", resp.Status, body, err)
	}
	err = json.Unmarshal(body, &all)
	return all, err
}

// callAll calls a method of all objects, through the nodes that are never killed. All methods may
// be repeated.
func (c *cluster) callAll(method string) ([]cart, error) {
	const attempts, stride = 10, callers * batchSize
	all, errs := make([]cart, *objects), make([]error, callers)
	var wg sync.WaitGroup
	for i := range callers {
		wg.Go(func() {
			for first := i * batchSize; first < len(all) && errs[i] == nil; first += stride {
				for range attempts {
					var some []cart
					some, errs[i] = c.call(i%2, method, first, min(first+batchSize, len(all)))
					copy(all[first:], some)
					if errs[i] == nil {
						break
					}
					time.Sleep(time.Second)
				}
			}
		})
	}
	wg.Wait()
	return all, errors.Join(errs...)
}
