//go:build mutant

package backup

// mutant weakens one rule. Only tests set a field, before a run.
var mutant struct {
	gapIgnored  bool // a base from before a gap counts after it
	baseEarly   bool // a base counts before the log has reached its newest page
	oldPage     bool // a page may be older than the file at which its base began
	chainByName bool // the oldest token that has a number gives the file
	logByAge    bool // old log files go although a base needs them
	lastBase    bool // old bases go although a moment needs them
	oneChain    bool // only the newest chain counts
	oneLook     bool // one look decides which files are deleted
	emptyIsNew  bool // an empty directory is always a new backup
	noDailyBase bool // a quiet shard gets no new base
	oneClock    bool // a file is old if one of the two clocks says so

	storedByName bool // a refused file counts as stored if its name is there

	timesAscend bool // a search by time trusts its bisection
	skipByBytes bool // log files are skipped across a change of the writer
	anyCluster  bool // a bookmark counts in every cluster

	keyIsDamage bool // a file whose key is missing counts as damaged

	copyAnywhere bool // copies and a continuous backup may share a directory
}

func mutGapIgnored() bool  { return mutant.gapIgnored }
func mutBaseEarly() bool   { return mutant.baseEarly }
func mutOldPage() bool     { return mutant.oldPage }
func mutChainByName() bool { return mutant.chainByName }
func mutLogByAge() bool    { return mutant.logByAge }
func mutLastBase() bool    { return mutant.lastBase }
func mutOneChain() bool    { return mutant.oneChain }
func mutOneLook() bool     { return mutant.oneLook }
func mutEmptyIsNew() bool  { return mutant.emptyIsNew }
func mutNoDailyBase() bool { return mutant.noDailyBase }
func mutOneClock() bool    { return mutant.oneClock }

func mutStoredByName() bool { return mutant.storedByName }

func mutTimesAscend() bool { return mutant.timesAscend }
func mutSkipByBytes() bool { return mutant.skipByBytes }
func mutAnyCluster() bool  { return mutant.anyCluster }

func mutKeyIsDamage() bool { return mutant.keyIsDamage }

func mutCopyAnywhere() bool { return mutant.copyAnywhere }
