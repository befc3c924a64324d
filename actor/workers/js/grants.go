package js

import (
	"crypto/rand"
	"fmt"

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

	// subRequests bounds the requests and calls of one request or event. 0 means no limit. Set it
	// before the first use.
	subRequests int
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
