package vault

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

// The objects. Their keys are stored, so they never change.
const (
	Cluster = "cluster" // only a node's own process reaches it
	ACME    = "acme"    // gateways reach it too
	Email   = "email"   // has the key of bounce addresses; like ACME
	Uploads = "uploads" // has what Wrangler's requests leave for each other; like Cluster
	Rewinds = "rewinds" // has the records of the rewinds of classes; like Cluster
)

// HeldSecrets returns the prefix of the keys in Uploads whose secrets wait for a Worker's uploads.
func HeldSecrets(worker string) string { return "secrets/" + worker + "/" }

// EnvironmentKey returns the key in Uploads that names a Worker's environment, unless that is
// production.
func EnvironmentKey(worker string) string { return "environment/" + worker }

// Request is the name of the request that gateways, and a node's web port, send to any node.
const Request = "vault"

// askTime limits all attempts of a request.
const askTime = 30 * time.Second

// Entry is a stored value.
type Entry struct {
	Value []byte `msgpack:"value"`
	// Version is random, and never 0. Its writer chooses it, so that a retry can tell that the
	// first attempt has succeeded.
	Version uint64 `msgpack:"version"`
	Written int64  `msgpack:"written"` // Unix milliseconds, by the owner's clock
}

// The operations.
const (
	opGet  = "get"
	opList = "list"
	opPut  = "put"
	opSwap = "swap"
	opHeld = "held"
)

type request struct {
	Object string `msgpack:"object"`
	Op     string `msgpack:"op"`
	Key    string `msgpack:"key"`   // of a list: the prefix
	Known  uint64 `msgpack:"known"` // the version that the sender has
	Next   *Entry `msgpack:"next"`  // nil deletes the value
}

type response struct {
	Entry   *Entry   `msgpack:"entry"`
	Keys    []string `msgpack:"keys"`
	Swapped bool     `msgpack:"swapped"`
	Held    bool     `msgpack:"held"`
}

// Client reads and writes one object. It repeats a request while its failures may pass. Its methods
// are safe for concurrent use.
type Client struct {
	sender ops.Sender
	object string
}

// NewClient returns a client for an object. The sender is a *client.Client or a [Service].
func NewClient(s ops.Sender, object string) *Client { return &Client{s, object} }

// Get returns nil if the key has no value. A node that has just lost the object's shard may answer
// with an older one.
func (c *Client) Get(ctx context.Context, key string) (*Entry, error) {
	return c.GetChanged(ctx, key, 0)
}

// GetChanged is Get, but leaves out the Value if it still has the known version.
func (c *Client) GetChanged(ctx context.Context, key string, known uint64) (*Entry, error) {
	r, err := c.ask(ctx, request{Op: opGet, Key: key, Known: known})
	return r.Entry, err
}

// GetLatest is Get, but never returns an older value. It costs as much as a write.
func (c *Client) GetLatest(ctx context.Context, key string) (*Entry, error) {
	const noVersion = 2 // those of entries are odd, so nothing is swapped
	e, _, err := c.Swap(ctx, key, noVersion, nil)
	return e, err
}

// IsHeld reports whether a restore has put the cluster on hold, as the object's shard knows it.
func (c *Client) IsHeld(ctx context.Context) (bool, error) {
	r, err := c.ask(ctx, request{Op: opHeld})
	return r.Held, err
}

// List returns the keys with a prefix, sorted.
func (c *Client) List(ctx context.Context, prefix string) ([]string, error) {
	r, err := c.ask(ctx, request{Op: opList, Key: prefix})
	return r.Keys, err
}

// Put stores a value. A nil value deletes the key.
func (c *Client) Put(ctx context.Context, key string, value []byte) error {
	_, err := c.ask(ctx, request{Op: opPut, Key: key, Next: newEntry(value)})
	return err
}

// Swap is Put if the key still has the known version; 0 is that of no value. It returns the entry
// that the key has afterwards. A swap whose response was lost may be reported as not swapped, if
// another one has followed it.
func (c *Client) Swap(ctx context.Context, key string, known uint64,
	value []byte) (now *Entry, swapped bool, _ error) {
	r, err := c.ask(ctx, request{Op: opSwap, Key: key, Known: known, Next: newEntry(value)})
	return r.Entry, r.Swapped, err
}

func newEntry(value []byte) *Entry {
	if value == nil {
		return nil
	}
	return &Entry{Value: value, Version: rand.Uint64() | 1}
}

func (c *Client) ask(ctx context.Context, q request) (r response, _ error) {
	q.Object = c.object
	body, err := msgpack.Marshal(&q)
	if err != nil {
		return r, err
	}
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	anyNode := func() []string { return []string{""} }
	var answer []byte
	err = transport.Retry(ctx, anyNode, func(ctx context.Context, to string) (err error) {
		answer, err = c.sender.Request(ctx, to, Request, body)
		return err
	})
	if err == nil {
		err = transport.DecodeBody(answer, &r)
	}
	return r, err
}
