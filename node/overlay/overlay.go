package overlay

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/secure"
)

// Config names the cluster, and says what a session may do with it.
type Config struct {
	Servers []string // --listen addresses of the cluster's nodes
	TLS     string   // directory with certificates for the cluster; empty: nothing is encrypted
	Token   string   // from `token create`, in place of TLS
	Live    []string // classes, or stores as Class/Key, whose calls take effect in the cluster
	Alarms  bool     // alarms, schedules, messages and expiries of copied objects fire here
	// CopyLimit is the size limit of a copied object, in bytes. 0 means DefaultCopyLimit.
	CopyLimit int
	// CopyFailed, if not nil, is called before a call fails because its object cannot be copied.
	CopyFailed func(actor.ID)
}

// dialTime is how long the cluster may take to answer when the node starts.
const dialTime = 5 * time.Second

// Overlay is a session's client of the cluster. Its methods are safe for concurrent use.
type Overlay struct {
	cfg    Config
	has    func(class string) bool // whether this node has a class
	client *client.Client
	ops    *ops.Client
	limit  int // size limit of a copied object, in bytes

	isOperator bool // the cluster does not let this client act for users

	mu    sync.Mutex
	lines map[lineKey]*line
}

// New connects to the cluster. The caller must call Close.
func New(cfg Config, has func(class string) bool, opts *client.Options) (*Overlay, error) {
	ctx, cancel := context.WithTimeout(context.Background(), dialTime)
	defer cancel()
	cl, err := client.Dial(ctx, cfg.Servers, opts)
	if err != nil {
		return nil, fmt.Errorf("the cluster at %s does not answer: "+
			"set --from to the --listen address of a running node:\n%w",
			strings.Join(cfg.Servers, ","), err)
	}
	o := newOverlay(cfg, has, cl)
	o.isOperator = !access.ActsForUsers(findRole(cl, cfg.TLS))
	return o, nil
}

// findRole returns the role with which cl has connected, or "" without TLS.
func findRole(cl *client.Client, dir string) string {
	if info, ok := cl.DescribeToken(); ok || dir == "" {
		return info.Role
	}
	files, err := secure.Open(dir, nil)
	if err != nil { // the client has just read the files
		return ""
	}
	return files.Identity().Role
}

// forCluster returns the context for a call or request to the cluster. A session's users are its
// developer's tests, so with an operator's certificate or token it acts as that operator. The
// cluster would refuse it for naming them.
func (o *Overlay) forCluster(ctx context.Context) context.Context {
	if !o.isOperator {
		return ctx
	}
	return hosting.WithoutCaller(ctx)
}

func newOverlay(cfg Config, has func(class string) bool, cl *client.Client) *Overlay {
	servers := append(slices.Clone(cfg.Servers), "") // any other node of the ring, if these fail
	return &Overlay{cfg: cfg, has: has, client: cl, ops: ops.New(cl, servers, fetchTime),
		limit: cmp.Or(cfg.CopyLimit, DefaultCopyLimit), lines: map[lineKey]*line{}}
}

// Client returns the client of the cluster.
func (o *Overlay) Client() *client.Client { return o.client }

// Close ends the connections. Calls that are on their way to the cluster may have run. Close does
// nothing on a nil Overlay.
func (o *Overlay) Close() {
	if o != nil {
		o.client.Close()
	}
}

// unknown is the error for a class that neither runs here nor is live.
func unknown(c *host.Call) *actor.Error {
	class := c.Object.Class
	return &actor.Error{Code: actor.CodeUnknownClass, Outcome: actor.DidNotRun, Object: c.Object,
		Message: fmt.Sprintf("this program has no class %.100q: add it to the program, or let "+
			"--live %.100s send its calls to the cluster", class, class)}
}

func (o *Overlay) live(class string) bool { return slices.Contains(o.cfg.Live, class) }

// relays reports whether the calls of an object go to the cluster. A blob goes with its bucket, or
// the cluster's bucket would name files that exist only in the session.
func (o *Overlay) relays(id actor.ID) bool {
	if len(o.cfg.Live) == 0 {
		return false
	}
	id = findStore(id)
	return o.live(id.Class) || slices.Contains(o.cfg.Live, id.Class+"/"+id.Key)
}

// findStore returns the bucket of a blob, and any other object itself.
func findStore(id actor.ID) actor.ID {
	if id.Class != binding.ClassBlob {
		return id
	}
	return actor.ID{Class: binding.ClassR2, Key: id.Key[:max(0, strings.LastIndex(id.Key, "/"))]}
}

// nameLive returns the narrowest value of --live that covers an object.
func nameLive(id actor.ID) string {
	if id = findStore(id); binding.IsStoreClass(id.Class) {
		return id.Class + "/" + id.Key
	}
	return id.Class
}

// Fires reports whether the user lets objects of the cluster run here without a call. If not,
// Autostart must do nothing: its constructors may declare schedules, or call live classes.
func (o *Overlay) Fires() bool { return o.cfg.Alarms }
