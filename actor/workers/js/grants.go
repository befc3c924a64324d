package js

import (
	"crypto/rand"
	"fmt"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/js/internal/grant"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// grants says what one loaded Worker may do. The runtime shares a heap with that code, so Go
// assumes that it calls any function with any arguments.
type grants struct {
	owner    *program.Program // has loaded the code, and serves its own granted entrypoints
	env      []byte           // the encoded env, as the loaded code may see it
	outbound outbound
	seal     *grant.Seal
}

// outbound is the field globalOutbound. With the zero value, the owner's rules apply.
type outbound struct {
	none    bool   // nothing may reach the network
	service string // the address of the service that gets each request, from addressService
}

// newGrants returns the grants of code that owner loads. env is encoded, and may be empty.
func newGrants(owner *program.Program, env []byte, out outbound) (*grants, error) {
	var secret [64]byte
	rand.Read(secret[:])
	g := &grants{owner: owner, outbound: out, seal: grant.NewSeal(secret)}

	var err error
	if g.env, err = g.seal.SealValue(env); err != nil {
		return nil, fmt.Errorf("cannot pass env to the loaded Worker: %w", err)
	}
	return g, nil
}

// confine adjusts a use of a service by loaded code. name is that of openService.
func (g *grants) confine(u *serviceUse, name string) {
	if !isOwnEntrypoint(name) && u.Target == g.owner.Worker {
		u.target = g.owner
	}

	// In the account of the Worker that waits for it, it could leave no room for that one's calls.
	if outer := u.caller.findServiceUse(); outer != nil && outer.caller.iso != u.caller.iso {
		u.account = &u.caller.calls
	}
}

// isOwnEntrypoint reports whether a service's name is one of ctx.exports: see loopback.go.
func isOwnEntrypoint(name string) bool { return strings.HasPrefix(name, "\n") }
