package js

import (
	"slices"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// sendingFuncs names the stepFuncs with which a workflow's code may have an effect outside of its
// isolate. Reads count, because nothing tells them from writes. If a name were missing, a step
// without retries could repeat that effect after a stop.
var sendingFuncs = []string{
	"call", "callStore", "useStub",
	"fetch", "fetchAI", "fetchObject", "fetchService",
	"openSocket", "dialObject", "dialServer", "sendToServer", "socketSend", "socketRepeat",
	"dialTCP", "writeTCP", "sendEmail",
	"commitPut", "deleteCache", "allowRate",
}

// reportingSender returns f, which within a pass also adds its caller to program.Report.Senders.
func reportingSender(f stepFunc) stepFunc {
	return func(s *step, a engine.Args) (any, error) {
		if r := s.in.request; r != nil && r.trigger != nil && r.trigger.pass != nil {
			r.trigger.pass.addSender(s.findLabel().attempt())
		}
		return f(s, a)
	}
}

func (p *pass) addSender(attempt int) {
	if !slices.Contains(p.report.Senders, attempt) {
		p.report.Senders = append(p.report.Senders, attempt)
		p.isNews = true
	}
}
