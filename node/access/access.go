package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Right is the permission that an entry point requires.
type Right uint8

// The rights. Without TLS, peers have no role, and any peer that reaches the port has all rights.
const (
	Member  Right = iota // traffic between nodes
	Change               // changing the cluster, and objects from outside
	See                  // reading: the cluster's state, and what objects have stored
	Call                 // calling objects
	Connect              // needed by every connected program
	Local                // none: the command uses no cluster, or starts its own
	Hold                 // holding WebSockets: objects trust the holder's socket events
	Find                 // reading indexes, as programs and operators do; a deployer only its own
	Code                 // reading the code and the secrets of Workers
	// A deployer has these for its own Workers only. The handlers check that.
	Deploy // changing Workers
	Watch  // listing Workers, and reading their events, stores, objects and runs
	Use    // sending calls: those of a deployer reach only stores
)

var roles = map[Right][]string{
	Member:  {tcp.RoleNode},
	Change:  {tcp.RoleNode, tcp.RoleAdmin},
	See:     {tcp.RoleNode, tcp.RoleAdmin, tcp.RoleReader},
	Call:    {tcp.RoleNode, tcp.RoleAdmin, tcp.RoleGateway, tcp.RoleClient},
	Connect: everyRole,
	Local:   everyRole,
	Hold:    {tcp.RoleNode, tcp.RoleGateway},
	Code:    {tcp.RoleNode, tcp.RoleAdmin, tcp.RoleGateway},
	Find:    everyRole,
	Deploy:  {tcp.RoleNode, tcp.RoleAdmin, tcp.RoleDeployer},
	Watch:   {tcp.RoleNode, tcp.RoleAdmin, tcp.RoleReader, tcp.RoleDeployer},
	Use:     {tcp.RoleNode, tcp.RoleAdmin, tcp.RoleGateway, tcp.RoleClient, tcp.RoleDeployer},
}

var everyRole = []string{tcp.RoleNode, tcp.RoleAdmin, tcp.RoleReader, tcp.RoleGateway,
	tcp.RoleClient, tcp.RoleDeployer}

// Allows reports whether a role has the right. A peer without a role came without TLS.
func (r Right) Allows(role string) bool { return role == "" || slices.Contains(roles[r], role) }

// Roles returns the roles that have the right.
func (r Right) Roles() []string { return roles[r] }

func (r Right) String() string {
	return [...]string{"member", "change", "see", "call", "connect", "local", "hold", "find",
		"code", "deploy", "watch", "use"}[r]
}

// Frames maps each kind of frame that a node accepts to the right that it requires.
var Frames = map[transport.Kind]Right{
	transport.KindHello:      Connect,
	transport.KindHelloReply: Connect,
	transport.KindCall:       Use,
	transport.KindReply:      Connect, // ignored unless it matches a call
	transport.KindReplyPart:  Connect,
	transport.KindRaft:       Member,
	transport.KindRequest:    Connect, // its name decides: see Requests
	transport.KindResponse:   Connect,
	transport.KindChunk:      Member, // those of a relay need Connect: the target checks the rest
	transport.KindError:      Connect,
	transport.KindGoAway:     Connect,

	transport.KindSubscribe: Hold, // to the sockets of an object
	transport.KindSeen:      Hold,
	transport.KindPart:      Connect,
	transport.KindEnd:       Connect,
}

// Requests maps each request name to the right that it requires. Requests that are forwarded to the
// sequencer's node require Member.
var Requests = map[string]Right{
	"ping":     Connect, // has no handler: even a refusal is a sign of life
	"ring":     Connect,
	"ports":    Connect, // whoever runs Workers keeps their sockets away from those
	"withdraw": Connect,
	"argument": Call,
	"owners":   Use,
	"call":     Call,
	"find":     Find,

	"status":  See,
	"self":    See,
	"where":   See,
	"history": See,
	"rings":   See,
	"checkup": See,
	"health":  See,
	"classes": Watch,
	"objects": Watch,
	"inspect": Watch,
	"storage": Watch,
	"pages":   Watch,
	"tables":  Watch,
	"export":  See,
	"tail":    Watch,

	"sql":       Watch,
	"summaries": Watch,
	"failing":   Watch,
	"errors":    Watch,
	"tail.add":  Code, // whoever runs Workers reports their requests

	"failed-alarms":     Watch,
	"failed-alarm-run":  Change,
	"failed-alarm-drop": Change,

	"import":      Change,
	"delete":      Change,
	"drop":        Change,
	"resume":      Change,
	"rewind":      Change,
	"ticket":      Change,
	"change":      Change,
	"evict":       Change,
	"leave":       Change,
	"remove":      Change,
	"moment":      Change,
	"moment.full": Change,
	"profile":     Change, // it costs CPU time, and shows the program's code

	"owner":         Member,
	"relay":         Member,
	"applied":       Member,
	"build":         Member,
	"here":          Member,
	"objects.here":  Member,
	"configuration": Member,
	"admit":         Member,
	"report":        Member,
	"stopping":      Member,
	"stops":         Member,
	"delivered":     Member,
	"form.promise":  Member,
	"form.abort":    Member,
	"form.outcome":  Member,
	"soundness":     Member,

	"summaries.here": Member,
	"failing.here":   Member,
	"errors.here":    Member,

	"backup.now":      Member,
	"backup.full":     Member,
	"backup.stop":     Member,
	"backup.look":     Member,
	"backup.mark":     Member,
	"backup.lift":     Member,
	"backup.log":      Member,
	"backup.page":     Member,
	"backup.replaced": Member,

	"workers.table":    Code,
	"workers.file":     Code,
	"workers.count":    Code,
	"workers.list":     Watch,
	"workers.day":      See,
	"workers.week":     See,
	"workers.latest":   Member, // operators ask over HTTP, where Authorize decides as for a tail
	"workers.members":  Deploy,
	"workers.put":      Deploy,
	"workers.announce": Deploy,
	"workers.progress": Deploy,
	"workers.runs":     Deploy,
	"workers.switch":   Deploy,
	"workers.abort":    Deploy,
	"workers.compat":   Deploy,
	"workers.reserve":  Change,
	"workers.here":     Member,
	"workers.owner":    Member,

	"workers.remove":    Deploy,
	"workers.purge":     Deploy,
	"workers.deletions": Code,

	"token.create": Change,
	"token.list":   Change,
	"token.revoke": Change,

	"vault":       Hold, // whoever serves a web port needs the keys of its certificates
	"vault.owner": Member,

	"rewind-class": Change,
	"rewind.owner": Member,
}

// The classes that store deployments of Workers. Nobody may call, rewind, delete or replace their
// objects, and only those with the right Code may read them. That holds on every node, also without
// --workers.
const (
	ClassTable = "RingfenceWorkers"
	ClassFile  = "RingfenceFile"
)

// ClassVault stores the cluster's own keys and tokens. No role may list, read or change its
// objects.
const ClassVault = "RingfenceVault"

// Reserved reports whether a class is one of the three.
func Reserved(class string) bool {
	return class == ClassTable || class == ClassFile || class == ClassVault
}

// Request returns the right that a request requires, or Member if it is not in Requests.
func Request(name string) Right { return Requests[name] }

// Method returns the right that a call of a method requires. Socket events arrive as calls of
// reserved methods. They require Hold, because Authorize does not see all of them. So do messages.
// They require Member, because their receiver believes who has sent them.
func Method(name string) Right {
	switch {
	case strings.HasPrefix(name, "socket."):
		return Hold
	case strings.HasPrefix(name, "message."):
		return Member
	}
	return Use
}

// Commands maps each command to the right that it needs on a cluster.
var Commands = map[string]Right{
	"call":    Call,
	"gateway": Hold,
	"find":    Find,
	"status":  See,
	"where":   See,
	"tail":    Watch,
	"doctor":  See,
	"objects": Watch,
	"inspect": Watch,
	"storage": Watch,
	"export":  See,
	"sql":     Watch,
	"verify":  See,
	"runs":    Watch, // repairs call an internal method, which takes the roles of Change
	"import":  Change,
	"delete":  Change,
	"drop":    Change,
	"resume":  Change,
	"rewind":  Change,
	"leave":   Change,
	"remove":  Change,
	"backup":  Change, // now; list and verify need no cluster
	"bench":   Change, // it reads the status and calls objects, which only these roles may
	"node":    Member,

	"schedule": Change, // failed needs Watch
	"token":    Change,
	"profile":  Change,
	"login":    Connect,
	"logout":   Local,

	"deployments": Watch,
	"deploy":      Deploy,
	"rollback":    Deploy,
	"undeploy":    Deploy,
	"secret":      Deploy, // list needs Watch
	"queues":      Deploy, // list needs Watch

	"restore": Local,
	"mirror":  Local,
	"setup":   Local, // --join needs a token
	"up":      Local,
	"dev":     Local, // with --from it reads objects of a cluster: See
	"demo":    Local,
	"cert":    Local,
	"gen":     Local,
	"init":    Local,
	"pod":     Local,
	"probe":   Local,
	"version": Local,
}

// Guest says who may use a route over HTTP.
type Guest uint8

const (
	Everybody Guest = iota
	// Operator is a caller that has the token of --admin-token-file or, without one, is the node's
	// user or root. So is the holder of a token from `token create`, with the rights of its role.
	Operator
	// User is a caller that the application's Authenticate accepts. With `up` and `dev` it is also
	// their user or root, and with --web-open everybody.
	User
	// Application: the application's own handler decides.
	Application
)

func (g Guest) String() string {
	return [...]string{"everybody", "operator", "user", "application"}[g]
}

// Routes maps each HTTP path, without its parameters, to the callers that may use it.
var Routes = map[string]Guest{
	"/healthz":           Everybody,
	"/readyz":            Everybody,
	"/metrics":           Everybody,
	"/v1/admin/":         Operator,
	"/ui/":               Operator, // public if there is a token, because the pages ask for it
	"/v1/objects/":       User,
	"/v1/openapi.json":   User,
	"/v1/ringfence.js":   Everybody,
	"/v1/ringfence.d.ts": Everybody,
	"/":                  Application,
}

// Route returns the longest entry of Routes that matches a pattern or path.
func Route(path string) (row string, g Guest, ok bool) {
	if _, after, found := strings.Cut(path, " "); found { // GET /path
		path = after
	}
	for r := range Routes {
		if (path == r || strings.HasSuffix(r, "/") && r != "/" && strings.HasPrefix(path, r)) &&
			len(r) > len(row) {
			row = r
		}
	}
	return row, Routes[row], row != ""
}

// Caller returns the principal on whose behalf a peer makes a call or request. It trusts the claim
// of a node, which forwards it, and of a gateway, which names its user if there is one. Any other
// peer is identified by its certificate: see CheckClaim. Without TLS there is only the claim.
func Caller(p tcp.Principal, claimed *transport.Principal) *transport.Principal {
	if ActsForUsers(p.Role) {
		return claimed
	}
	return &transport.Principal{Role: p.Role, Name: p.Name}
}

// ActsForUsers reports whether nodes trust the users that a peer with this role names.
func ActsForUsers(role string) bool { return Hold.Allows(role) }

// CheckClaim refuses a peer that names a user, even an anonymous one, but may not act for users.
// Otherwise the user would get the peer's rights, which Authorize grants to programs. Neither the
// peer itself nor the console is a user.
func CheckClaim(p tcp.Principal, claimed *transport.Principal) error {
	if claimed == nil || ActsForUsers(p.Role) || *claimed == *Caller(p, claimed) ||
		*claimed == (transport.Principal{Role: tcp.RoleAdmin}) {
		return nil
	}

	what := "certificate"
	if p.Token != "" {
		what = "token"
	}
	return fmt.Errorf("cannot call as a user: a %s with the role %s may not act for users; "+
		"connect with a gateway's certificate, from `ringfence cert issue gateway NAME`",
		what, p.Role)
}
