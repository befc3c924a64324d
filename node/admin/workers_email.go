package admin

import "github.com/ringfence/ringfence/node/ops"

var workersEmailFigures = []figure[ops.WorkersEmail]{
	counter("workers_email_sent_total", "Messages that the relay has accepted.",
		func(e *ops.WorkersEmail) float64 { return float64(e.Sent) }),
	counter("workers_email_failed_total", "Messages that the relay has refused or not received.",
		func(e *ops.WorkersEmail) float64 { return float64(e.Failed) }),
	counter("workers_email_unknown_total", "Messages whose end the relay has not answered.",
		func(e *ops.WorkersEmail) float64 { return float64(e.Unknown) }),
	counter("workers_email_accepted_total", "Recipients whose handler has taken a message.",
		func(e *ops.WorkersEmail) float64 { return float64(e.Accepted) }),
	counter("workers_email_rejected_total", "Recipients that were refused permanently.",
		func(e *ops.WorkersEmail) float64 { return float64(e.Rejected) }),
	counter("workers_email_deferred_total", "Recipients for which the mail server must try again.",
		func(e *ops.WorkersEmail) float64 { return float64(e.Deferred) }),
}
