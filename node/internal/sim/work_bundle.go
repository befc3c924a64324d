package sim

import "github.com/ringfence/ringfence/actor/host/post"

// deliverBundle does what the host's bundle does. The report is nil if no message is done.
func (s *serving) deliverBundle(all []post.Envelope, report func(*post.Report)) {
	w := s.r.n.w
	succeeded, delivered, open := make([]bool, len(all)), 0, 0
	sendReport := func() {
		done := 0
		for done < delivered && succeeded[done] {
			done++
		}
		r := &post.Report{Followers: done - 1}
		if done == 0 {
			r = nil
		} else if done < delivered && open == 0 {
			r.Error = "failed"
		}
		report(r)
	}
	var deliverNext func()
	deliverNext = func() {
		i := delivered
		if i == len(all) || i > 0 && w.chance(0.05) { // its time is over
			return
		}
		delivered, open = delivered+1, open+1
		j := &job{delivery: &all[i], body: func(j *job) { j.receive(deliverNext) }}
		j.answer = func(ok bool) {
			if !ok && mutant.has(bundleGoesOn) {
				deliverNext()
			}
			// Sometimes the report does not wait for the last message.
			succeeded[i], open = ok, open-1
			if open == 0 || open == 1 && w.chance(0.05) {
				sendReport()
			}
		}
		j.ev.Free = i > 0
		if i > 0 {
			w.stats.Bundled++
		}
		s.deliverJob(all[i].To, j)
	}
	deliverNext()
}
