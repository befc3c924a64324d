package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/suite"
	"github.com/ringfence/ringfence/ring"
)

func main() {
	if len(os.Args) > 1 && os.Args[1] == childCommand {
		exit(runNode(os.Args[2:]))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	exit(compare(ctx, os.Args[1:]))
}

// usageError is a mistake on the command line.
type usageError struct{ error }

func exit(err error) {
	switch {
	case err == nil || errors.Is(err, pflag.ErrHelp):
		os.Exit(0)
	case errors.As(err, &usageError{}):
		fmt.Fprintf(os.Stderr, "peers: %v (see --help)\n", err)
		os.Exit(2)
	}
	fmt.Fprintf(os.Stderr, "peers: %v\n", err)
	os.Exit(1)
}

// options are the settings from the command line.
type options struct {
	systems   []*system
	workloads []*workload
	runs      int
	dir       string // directory for the clusters' data; empty: the temporary directory
	cache     string
	install   bool
	logFile   string
	asJSON    bool
	quiet     bool
	shards    int
	results   string // the file whose blocks are written; empty: none
	compute   bool
	parts     bool
	stores    bool
	workflows bool

	operations bool

	binary, release string // prebuilt binaries; empty: built here
	blocks          []string
	from            string // a saved report
	poolSizes       []int  // the numbers of processes that workerd tries
	kills           int
	minute          time.Duration

	engines, rows []string // of --compute, --parts and --operations
	hasEngines    bool     // --systems has named them
	nodeJS        string

	installOnly bool

	duration, warmup time.Duration
	// The command line or --short has set these, so they override the defaults of a pair.
	hasDuration, hasWarmup bool
}

func parse(args []string) (*options, error) {
	o := &options{}
	var names, loads []string
	var duration, warmup time.Duration
	var short, noInstall bool
	f := pflag.NewFlagSet("peers", pflag.ContinueOnError)
	f.StringSliceVar(&names, "systems", nil,
		"only these: "+strings.Join(namesOf(systems()), ", ")+
			"; with --compute, --parts or --operations: "+strings.Join(computeEngines, ", "))
	f.StringSliceVar(&loads, "workloads", nil,
		"only these: "+strings.Join(namesOfWorkloads(workloads()), ", ")+
			"; with --compute: "+strings.Join(listComputeRows(), ", ")+
			"; with --parts: "+strings.Join(partsProject.rowNames(), ", ")+
			"; with --operations, where a name alone means its usual sizes: "+
			strings.Join(listOperationRows(), ", "))
	f.IntVar(&o.runs, "runs", 3,
		"number of rounds; each restarts every system and runs every workload")
	f.DurationVar(&duration, "duration", 3*time.Second, "how long to measure each workload")
	f.DurationVar(&warmup, "warmup", time.Second, "how long to run before measuring")
	f.BoolVar(&short, "short", false, "one round of 1 s each, with 0.5 s of warm-up")
	f.IntVar(
		&o.shards, "shards", ring.DefaultShards,
		"shards of Ringfence's cluster",
	)
	f.StringVar(
		&o.dir, "dir", "",
		"where the systems keep their data while they run (default: the directory for temporary files)",
	)
	f.StringVar(&o.cache, "cache", "",
		"where to keep packages installed from npm (default: the user's cache directory)")
	f.BoolVar(&noInstall, "no-install", false, "install nothing")
	f.BoolVar(&o.installOnly, "install-only", false,
		"install all packages from npm for a later run without a network, and measure nothing")
	f.StringVar(&o.logFile, "log", "", "a file for the output of the systems' processes")
	f.BoolVar(&o.asJSON, "json", false, "print everything as one JSON object")
	f.StringVar(&o.results, "write", "",
		"also measure Ringfence alone, replace the blocks of this `file`, and draw the plot")
	f.BoolVar(&o.compute, "compute", false,
		"measure the CPU time of JavaScript instead, on QuickJS, on V8 and in workerd")
	f.BoolVar(&o.parts, "parts", false,
		"measure the CPU time of a request's parts instead, also beside the last release")
	f.BoolVar(&o.operations, "operations", false,
		"measure the CPU time of the API's operations instead, ranked by the ratio to workerd")
	f.StringVar(&o.nodeJS, "nodejs", "",
		"the `path` of Node.js, for V8 (default: node on the PATH)")
	f.BoolVar(&o.stores, "stores", false,
		"measure KV and D1 instead, on three nodes and under Wrangler")
	f.BoolVar(&o.workflows, "workflows", false,
		"measure Workflows instead, on three nodes with both engines and under Wrangler")
	f.BoolVar(&o.quiet, "quiet", false, "do not print progress on stderr")
	o.addReportFlags(f)
	if err := f.Parse(args); err != nil {
		if errors.Is(err, pflag.ErrHelp) {
			return nil, err
		}
		return nil, usageError{err}
	}
	o.install = !noInstall
	var defaults map[string]string
	if short {
		defaults = map[string]string{"runs": "1", "duration": "1s", "warmup": "500ms"}
	}
	for name, v := range defaults {
		if !f.Changed(name) {
			if err := f.Set(name, v); err != nil {
				return nil, err
			}
		}
	}
	o.duration, o.warmup = duration, warmup
	o.hasDuration, o.hasWarmup = f.Changed("duration"), f.Changed("warmup")
	onEngines := o.compute || o.parts || o.operations
	switch {
	case onEngines && f.Changed("shards"):
		return nil, usageError{errors.New("--compute, --parts and --operations take no --shards")}
	case onEngines && o.results != "" && len(names)+len(loads) > 0:
		return nil, usageError{errors.New(
			"with --write, --compute, --parts and --operations take no --systems or --workloads")}
	case !onEngines && !o.workflows && o.nodeJS != "":
		return nil, usageError{
			errors.New("--nodejs needs --compute, --parts, --operations or --workflows")}
	case (o.stores || o.workflows) && len(names)+len(loads) > 0:
		return nil, usageError{
			errors.New("--stores and --workflows take no --systems or --workloads")}
	case f.NArg() > 0:
		return nil, usageError{fmt.Errorf("unknown argument %q", f.Arg(0))}
	case o.runs < 1:
		return nil, usageError{fmt.Errorf("--runs %d: want at least 1", o.runs)}
	case o.shards < leastShards || o.shards > ring.MaxShards:
		return nil, usageError{
			fmt.Errorf("--shards %d: want %d, two for each node, to %d", o.shards, leastShards,
				ring.MaxShards),
		}
	case duration <= 0 || warmup < 0:
		return nil, usageError{
			fmt.Errorf(
				"--duration %v, --warmup %v: want a duration above 0 and a warm-up of at least 0",
				duration, warmup,
			),
		}
	}
	if err := o.checkReportFlags(f); err != nil {
		return nil, err
	}
	if onEngines {
		var rows []string
		if o.compute {
			rows = listComputeRows()
		}
		if o.parts {
			rows = append(rows, partsProject.rowNames()...)
		}
		if o.operations {
			rows = append(rows, listOperationRows()...)
			loads = expandSizes(loads, rows)
		}

		var noEngine, noRow error
		o.hasEngines = len(names) > 0
		o.engines, noEngine = chooseNames("system", names, computeEngines)
		o.rows, noRow = chooseNames("workload", loads, rows)
		return o, errors.Join(noEngine, noRow, o.place())
	}
	return o, errors.Join(o.choose(names, loads, duration, warmup), o.place())
}

// addReportFlags adds the flags that choose the builds and the blocks.
func (o *options) addReportFlags(f *pflag.FlagSet) {
	cpus := runtime.NumCPU()
	f.StringVar(&o.binary, "binary", "",
		"the `path` of the Ringfence to measure (default: build this checkout without cgo)")
	f.StringVar(&o.release, "release", "",
		"the `path` of the last release (default: build commit "+releaseCommit+" without cgo)")
	f.StringSliceVar(&o.blocks, "blocks", nil,
		"only these blocks: "+strings.Join(blockNames, ", ")+
			" (default: those before minute; with --write all)")
	f.StringVar(&o.from, "from", "",
		"with --write: measure nothing, and take the figures from this `file` of --json")
	f.IntSliceVar(&o.poolSizes, "workerd-processes",
		slices.Compact([]int{1, cpus, 2 * cpus, 4 * cpus}),
		"numbers of processes to try; each workload keeps the fastest")
	f.IntVar(&o.kills, "kills", 20, "kills of each build for the block failover")
	f.DurationVar(&o.minute, "minute", time.Minute, "how long to measure "+minuteWorkload)
}

func (o *options) checkReportFlags(f *pflag.FlagSet) (err error) {
	for _, name := range []string{"release", "blocks", "from", "workerd-processes", "kills",
		"minute"} {
		isUsed := len(o.pairs()) == 0 ||
			name == "release" && slices.ContainsFunc(o.pairs(), pair.hasRelease)
		if f.Changed(name) && !isUsed {
			return usageError{fmt.Errorf("--%s takes no --%s", o.pairs()[0].name, name)}
		}
	}
	switch {
	case o.from != "" && (o.results == "" || len(o.blocks) > 0):
		return usageError{errors.New("--from needs --write, and takes no --blocks")}
	case o.kills < 1 || o.minute <= 0 || slices.Min(o.poolSizes) < 1:
		return usageError{errors.New("--kills, --minute and --workerd-processes must be above 0")}
	}

	if len(o.blocks) == 0 && o.results == "" {
		o.blocks = comparisons[:slices.Index(comparisons, "minute")]
	}
	o.blocks, err = chooseNames("block", o.blocks, blockNames)
	return err
}

func (o *options) wants(block string) bool { return slices.Contains(o.blocks, block) }

func (o *options) wantsRow(system, workload string) bool {
	return slices.ContainsFunc(o.blocks,
		func(block string) bool { return compares(block, system, workload) })
}

// chooseNames returns the names of all that are wanted; if none is, all.
func chooseNames(kind string, wanted, all []string) ([]string, error) {
	for _, name := range wanted {
		if !slices.Contains(all, name) {
			return nil, usageError{fmt.Errorf("unknown %s %q: want one of %s", kind, name,
				strings.Join(all, ", "))}
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(name string) bool {
		return len(wanted) > 0 && !slices.Contains(wanted, name)
	}), nil
}

// choose finds the named systems and workloads; without names, all.
func (o *options) choose(names, loads []string, duration, warmup time.Duration) error {
	for _, s := range systems() {
		if s.name == ringfenceSystem().name && o.shards != ring.DefaultShards {
			s.settings = strings.Replace(
				s.settings, fmt.Sprintf("%d shards;", ring.DefaultShards),
				fmt.Sprintf("%d shards (--shards);", o.shards), 1,
			)
		}
		for _, name := range s.unlike {
			if !slices.Contains(names, s.name) || !slices.Contains(loads, name) {
				delete(s.does, name)
			}
		}
		if len(loads) == 0 {
			maps.DeleteFunc(s.does,
				func(name string, _ []string) bool { return !o.wantsRow(s.name, name) })
		}
		if len(names) == 0 || slices.Contains(names, s.name) {
			o.systems = append(o.systems, s)
		}
	}
	for _, w := range workloads() {
		isWanted := o.wantsRow(ringfenceName, w.name) || o.wantsRow(oneNodeName, w.name)
		if len(loads) == 0 && isWanted || slices.Contains(loads, w.name) {
			w.load.Window, w.load.Warmup = duration, warmup
			if w.name == minuteWorkload {
				w.load.Window = o.minute
			}
			o.workloads = append(o.workloads, w)
		}
	}
	for _, n := range names {
		if !slices.Contains(namesOf(o.systems), n) {
			return usageError{fmt.Errorf("unknown system %q: want one of %s", n,
				strings.Join(namesOf(systems()), ", "))}
		}
	}
	for _, n := range loads {
		if !slices.Contains(namesOfWorkloads(o.workloads), n) {
			return usageError{
				fmt.Errorf("unknown workload %q: want one of %s", n,
					strings.Join(namesOfWorkloads(workloads()), ", ")),
			}
		}
	}
	return nil
}

func (o *options) place() (err error) {
	if o.cache != "" {
		o.cache, err = filepath.Abs(o.cache)
		return err
	}
	base, err := os.UserCacheDir()
	if err != nil {
		base = os.TempDir()
	}
	o.cache = filepath.Join(base, "ringfence-peers")
	return nil
}

func namesOf(all []*system) (names []string) {
	for _, s := range all {
		names = append(names, s.name)
	}
	return names
}

func namesOfWorkloads(all []*workload) (names []string) {
	for _, w := range all {
		names = append(names, w.name)
	}
	return names
}

// compare runs the program.
func compare(ctx context.Context, args []string) error {
	o, err := parse(args)
	if err != nil {
		return err
	}
	if o.installOnly {
		return installAll(ctx, env{cache: o.cache, install: o.install})
	}

	suite.EaseGC()
	if pairs := o.pairs(); len(pairs) > 0 {
		return comparePairs(ctx, o, pairs)
	}
	if o.from != "" {
		return writeSaved(o.results, o.from)
	}
	if err := o.checkResults(o.blocks...); err != nil {
		return err
	}

	r, err := run(ctx, o)
	if r == nil {
		return err
	}
	if err == nil && o.results != "" {
		err = writeReport(o.results, r)
	}

	if o.asJSON {
		enc := json.NewEncoder(os.Stdout)
		enc.SetIndent("", "  ")
		return errors.Join(err, enc.Encode(r))
	}
	if len(r.workloads) > 0 {
		err = errors.Join(err, r.write(os.Stdout))
	}
	for _, b := range r.peerBlocks() {
		if b.name == "one-node" { // the table has only the ratios to three nodes
			fmt.Print("\n", b)
		}
	}
	for _, b := range r.ownBlocks() {
		fmt.Print("\n", b)
	}
	return err
}

// checkResults finds a wrong file for --write before the measurement, which may take an hour.
func (o *options) checkResults(blocks ...string) error {
	if o.results == "" {
		return nil
	}
	_, err := readResults(o.results, blocks)
	return err
}

// writeSaved writes the blocks from the output of --json, unless a system gave wrong results.
func writeSaved(results, file string) error {
	var r report
	b, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(b, &r)
	}
	if err != nil {
		return fmt.Errorf("cannot read the report of --from: %w", err)
	}

	if r.Build.Version == "" {
		return fmt.Errorf("%s names no build; save a report with --json", file)
	}
	if err := bench.Wrong(slices.Concat(r.Results, r.Trials)); err != nil {
		return err
	}

	r.workloads = workloads()
	return writeReport(results, r.finish()) // which finds the ranges of the ratios again
}
