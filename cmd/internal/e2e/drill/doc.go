// Package drill tests what Ringfence tells its operator, on real processes of any stock binary. It
// needs Linux, root, ip and strace. Package rig gives each machine its own disk and network
// namespace, and provides their faults.
//
// Under a load of Go objects, a Worker, alarms and runs, each step draws one or two things that
// operators and platforms do (draws.go, fleet.go). Then it holds these rules (judge.go):
//
//   - If doctor exits with 0, everything answers, also without one more node of three or more.
//   - If doctor exits with 0 after 45 s of visits, the Worker answers on each member (visitors.go).
//   - A node that passes /readyz?serving reaches objects whenever another does, after at most 35 s.
//   - A rollout without another fault ends, and nobody has to do anything for that.
//   - An old disk comes back with its own flags, and stays out with those of another cluster.
//   - If all is well, doctor exits with 0, and nobody has to do anything for that.
//   - A lasting outage has a symptom, which doctor finds without any check of causes.
//   - Doing what the advice says heals the cluster. Advice that the drill cannot follow fails it.
//   - Nothing acknowledged is lost, unless the draw destroyed a majority or restored an earlier
//     point. Even then, all writes before the previous step's restore point remain. No
//     overwritten value returns.
//   - After a restore, a standby and a mirror name the new cluster, and can follow it. No takeover
//     returns to the old one unasked (followers.go).
//
// The drill judges by its own calls (checks.go). It reads status only to look up IDs. It knows
// advice by its text, so new or reworded advice needs a row in advice.go.
//
// Every fifth seed begins with the previous release, and upgrades a majority of its nodes.
//
// A seed fixes the draws, but not the timing. A new kind of draw changes what each seed does.
package drill
