package control

import "context"

type requestHandler func(*Control, context.Context, []byte) ([]byte, error)

// requestHandlers has the requests that this package answers, by name.
var requestHandlers = listRequestHandlers()

func listRequestHandlers() map[string]requestHandler {
	all := map[string]requestHandler{
		requestRing:      (*Control).answerRing,
		RequestRings:     (*Control).answerRings,
		requestDelivered: (*Control).answerDelivered,
		requestStops:     (*Control).answerStops,
		requestConfiguration: func(c *Control, ctx context.Context, body []byte) ([]byte, error) {
			return c.replicas.answerConfiguration(ctx, body)
		},
	}
	forSequencer := []string{requestAdmit, requestReport, requestStopping, RequestLeave, RequestRemove}
	for _, name := range forSequencer {
		all[name] = func(c *Control, ctx context.Context, body []byte) ([]byte, error) {
			return c.leader.ask(ctx, name, body)
		}
		all[passed+name] = func(c *Control, ctx context.Context, body []byte) ([]byte, error) {
			return c.leader.here(ctx, name, body)
		}
	}
	return all
}

// Request returns the handler for the named request, or nil.
func (c *Control) Request(name string) func(context.Context, []byte) ([]byte, error) {
	answer := requestHandlers[name]
	if answer == nil {
		return nil
	}
	return func(ctx context.Context, body []byte) ([]byte, error) { return answer(c, ctx, body) }
}
