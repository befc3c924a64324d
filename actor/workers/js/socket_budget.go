package js

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/family"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// OpenAccount implements handshake.Budget.
func (rt *Runtime) OpenAccount() handshake.Account {
	return &portAccount{rt.budget.Account(budget.Sockets), rt.budget}
}

// portAccount has the large messages that a web port reads from browsers.
type portAccount struct {
	budget.Account
	budget *budget.Budget
}

func (a *portAccount) Room() int     { return a.budget.RoomInFlight() }
func (a *portAccount) CountRefusal() { _ = a.budget.Refuse(budget.Sockets) }

// chargeMessage charges a large message at its object's owner, as serveCharged does an argument.
// After a refusal the gateway sends it again, and the socket's later messages wait.
//
// Beside other large messages it also needs room for its echo, because nobody repeats a send that
// has failed. Alone it does not: the messages that wait in the web port may hold that room.
func (rt *Runtime) chargeMessage(m actor.Message) (release func(), err error) {
	n := len(m.Text) + len(m.Binary)
	if n <= transport.MaxMessage {
		return func() {}, nil
	}
	account := rt.budget.Account(budget.Sockets)
	isAlone := rt.largeMessages.Add(1) == 1
	release = func() {
		account.Close()
		rt.largeMessages.Add(-1)
	}
	if !isAlone && rt.budget.RoomInFlight() < 2*n || account.Take(n) != nil {
		release()
		refusal := *budget.ErrFull
		return nil, refusal.WithCause(family.Refusal{})
	}
	return release, nil
}
