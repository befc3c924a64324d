package admission

// Facts is a set of things that are true of an event and its object.
type Facts uint32

// The facts.
const (
	Late        Facts = 1 << iota // the caller's deadline has passed
	Moved                         // the owner's token has ended
	Operator                      // the event is an operator's change
	Task                          // the event is a function of WaitUntil
	Inner                         // a running event of the object waits for this one
	Repeated                      // the event may have run on an owner that died
	Active                        // the object is in memory
	Closed                        // a rewind has closed the object
	Expired                       // the object's expiry has passed
	Suspect                       // the object has a crash record
	Quarantined                   // that record bars it for now
	Importing                     // an import has stored only a part of the object
	NewerState                    // the stored state has a higher version than the class
)

// Verdict says what becomes of an event.
type Verdict uint8

// The verdicts.
const (
	Run            Verdict = iota
	RunOnProbation         // first record its start in the shard's log
	EraseFirst             // first delete the object
	Restart                // begin again on a new activation
	Drop                   // end without an error
	RefuseLate
	RefuseMoved
	RefuseClosed
	RefuseQuarantined
	RefuseImporting
	RefuseNewerState
)

// The first rule applies whose facts are all true.
var rules = [...]struct {
	facts   Facts
	verdict Verdict
}{
	{Late, RefuseLate},
	{Moved, RefuseMoved},
	// A rewind needs its own batches, and waits for the events that began before it. Tasks and
	// inner calls belong to those. Nothing expires meanwhile, because the data is half written.
	{Closed | Operator, Run},
	{Closed | Active | Task, Run},
	{Closed | Active | Inner, Run},
	{Closed, RefuseClosed},
	// A new activation waits for the running event, so the call that this one waits for must run.
	{Expired | Active | Inner, Run},
	{Expired | Task, Drop},      // it belongs to the memory of the object that has expired
	{Expired | Active, Restart}, // this activation has the object's data in memory
	{Expired, EraseFirst},
	{Quarantined, RefuseQuarantined},
	{Importing, RefuseImporting},   // the code would build on a state that the object never had
	{NewerState, RefuseNewerState}, // the code would misread the state
	// Otherwise the next owner would not know which object has crashed this one, and crash too.
	{Suspect, RunOnProbation},
	{Repeated, RunOnProbation},
}

// Decide returns the verdict on an event.
func Decide(f Facts) Verdict {
	for i := 0; f != 0 && i < len(rules); i++ {
		if f&rules[i].facts == rules[i].facts {
			return rules[i].verdict
		}
	}
	return Run
}

// If returns f if it holds, and otherwise no facts.
func (f Facts) If(holds bool) Facts {
	if holds {
		return f
	}
	return 0
}
