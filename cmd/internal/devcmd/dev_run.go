package devcmd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/cmd/internal/devcmd/dev"
	"github.com/ringfence/ringfence/cmd/internal/nodecmd"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// run builds and starts the program, and again after each change, until ctx ends.
func (d *developer) run(ctx context.Context) error {
	for ctx.Err() == nil {
		if err := d.update(ctx); err != nil {
			return err
		}
		for changed := false; !changed; {
			var ended, edited <-chan struct{}
			if d.running != nil {
				ended = d.running.Done
			}
			if d.project != nil && d.workers && d.running != nil && d.starting == nil {
				edited = d.project.watcher.Changed
			}
			select {
			case <-ctx.Done():
				return nil
			case <-edited:
				d.project.update(ctx)
			case <-d.watcher.Changed:
				changed = true
			case <-d.starting:
				d.starting = nil
				d.report(ctx)
			case <-ended:
				if err := d.ended(); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// update builds the program and starts it in place of the old one. It returns an error if waiting
// for a change would not help.
func (d *developer) update(ctx context.Context) error {
	began := time.Now()
	exe, err := d.build(ctx)
	switch {
	case ctx.Err() != nil:
		return nil
	case errors.Is(err, dev.ErrNoGo):
		return err
	case err != nil:
		fmt.Fprintf(d.say, "%v\n", err)
		if d.running != nil {
			fmt.Fprintln(d.say, "The build failed. The old program keeps running.")
		} else {
			fmt.Fprintln(d.say, "The build failed. The program starts when you have fixed it.")
		}
		return nil
	case exe == "":
		return nil
	}
	d.stop()
	d.began = began
	return d.start(ctx, exe)
}

// report says that the program serves.
func (d *developer) report(ctx context.Context) {
	did, again := "Started", " again"
	if d.built {
		did = "Built and started"
	}
	if d.project != nil && d.workers {
		d.project.update(ctx)
	} else if d.project != nil {
		fmt.Fprintf(d.say, "The Workers project is left out: %v.\n", hook.ErrNotLinked)
	}
	took := time.Since(d.began)
	if !d.introduced {
		again, d.introduced = "", true
		d.introduce()
	}
	fmt.Fprintf(d.say, "%s%s in %.1f s.\n", did, again, took.Seconds())
}

// build returns the program to start, or "" if it runs already.
func (d *developer) build(ctx context.Context) (exe string, err error) {
	d.source.Package = "."
	if !dev.HasProgram(".") {
		if d.source.Package = goRunPackage(); d.source.Package == "" {
			if d.running != nil && !d.built {
				return "", nil
			}
			d.built, d.workers = false, hook.Workers != nil
			return os.Executable()
		}
	}
	d.announceBuild()
	var files *dev.Files
	for again := true; again; {
		building, cancel := context.WithCancel(ctx)
		done := make(chan struct{})
		go func() {
			defer close(done)
			files, err = d.source.Build(building)
		}()
		select {
		case <-done:
			again = false
		case <-d.watcher.Changed: // begin again with the newest files
		}
		cancel()
		<-done
		if files != nil {
			if err := d.watcher.Follow(files); err != nil {
				return "", unwatched(err)
			}
		}
	}
	if err != nil {
		return "", err
	}
	file, err := os.Stat(d.source.Program)
	if err != nil || d.running != nil && d.built && os.SameFile(file, d.file) {
		return "", err
	}
	d.built, d.file, d.workers = true, file, files != nil && files.Imports(hook.Import)
	return d.source.Program, nil
}

// announceBuild explains the wait for the first build. Without the command go, there is none.
func (d *developer) announceBuild() {
	if _, err := exec.LookPath("go"); err == nil && !d.announced {
		d.announced = true
		fmt.Fprintln(d.say, "Building the program. The first build also compiles its "+
			"dependencies, which can take a minute.")
	}
}

// goRunPackage returns the package from which `go run` has built this program, if it is one in or
// below this directory.
func goRunPackage() string {
	info, ok := debug.ReadBuildInfo()
	if !ok || !nodecmd.UnderGoRun() {
		return ""
	}
	rel, inside := strings.CutPrefix(info.Path, info.Main.Path+"/")
	if !inside || !dev.HasProgram(rel) {
		return ""
	}
	return "./" + rel
}

func (d *developer) start(ctx context.Context, exe string) error {
	args := slices.Concat(d.args, nodecmd.UnderArgs("dev"), []string{"--backup=none"})
	if d.workers {
		args = slices.Concat(args, []string{"--workers"}, d.o.fetch.Args(), d.o.ai.Args(),
			d.o.proxies.Args(), d.o.engine.Args())
		if d.o.replays {
			args = append(args, "--replay")
		}
	} else if d.o.ai.Server != nil {
		fmt.Fprintf(d.say, "--ai-server has no effect: %v\n", hook.ErrNotLinked)
	} else if d.o.fetch.Rules != nil {
		fmt.Fprintf(d.say, "--fetch-allow has no effect: %v\n", hook.ErrNotLinked)
	}
	c := local.Command(exe, args...)
	c.Stderr = cli.Unfiltered(d.a.Err) // as if the user had started the program
	var err error
	if d.running, err = dev.Start(c, cli.Unfiltered(d.say)); err != nil {
		return err
	}
	d.starting = d.running.Serving
	ctx, d.endTail = context.WithCancel(ctx)
	go d.followEvents(ctx)
	return nil
}

func (d *developer) stop() {
	if d.running == nil {
		return
	}
	d.endTail()
	if d.running.Stop() {
		fmt.Fprintln(d.say, "The program did not stop in time and was killed.")
	}
	d.running = nil
}

// ended reports that the program has ended by itself. It returns an error if no change can help.
func (d *developer) ended() error {
	d.endTail()
	how := "without an error"
	if d.running.Err != nil {
		how = d.running.Err.Error()
	}
	served := true
	select {
	case <-d.running.Serving:
	default:
		served = false
	}
	d.running, d.starting = nil, nil
	switch {
	case !d.built:
		return fmt.Errorf("the node ended: %s", how)
	case !served:
		fmt.Fprintf(d.say, "The program ended before it served: %s. Its main function must call "+
			"cmd.Main with the classes. It starts again after a change.\n", how)
	default:
		fmt.Fprintf(d.say, "The program ended: %s. It starts again after a change.\n", how)
	}
	return nil
}

// followEvents prints the events of the node. It begins to ask before the node serves, because a
// node makes records only while somebody asks for them.
func (d *developer) followEvents(ctx context.Context) {
	q, lost := d.tail.Query, uint64(0)
	q.Reader = rand.Text()
	for ctx.Err() == nil {
		answer, err := d.tail.Ask(ctx, d.addrs.Listen, &q)
		if err != nil {
			sleep.For(ctx, devPause)
			continue
		}
		if answer.Lost > lost {
			d.tail.Say("%d events were dropped: they came faster than they were read",
				answer.Lost-lost)
			lost = answer.Lost
		}
		if !d.o.asJSON {
			dropLogged(answer.Records, d.a.Level)
		}
		d.tail.Print(answer.Records)
		q.After = answer.Last
	}
}

// dropLogged removes the log lines that a node with this --log-level prints itself. They would
// appear twice. The node's copy stays, because only it has the lines outside of events.
func dropLogged(records []*tail.Record, level string) {
	var least slog.Level
	if least.UnmarshalText([]byte(level)) != nil {
		return
	}
	for _, r := range records {
		r.Logs = slices.DeleteFunc(r.Logs, func(line tail.Log) bool {
			l, ok := line.ProcessLevel()
			return ok && l >= least
		})
	}
}

// devPause is the time between two attempts to reach a node that starts.
const devPause = 10 * time.Millisecond

// introduce says how to reach the node.
func (d *developer) introduce() {
	server := ""
	if !shell.ReachesByDefault(d.addrs.Listen) {
		server = " --server " + d.addrs.Listen
	}
	example := "call Counter/hello Increment 1"
	if d.project != nil && d.workers {
		example = "deployments"
	}
	fmt.Fprintf(d.say, "\n  %s %s%s\n", nodecmd.Invocation(d.a.Name), example, server)
	_, port, err := net.SplitHostPort(d.addrs.Web)
	switch {
	case d.project != nil && d.workers && err != nil:
		fmt.Fprintln(d.say, "\nThe web port is in use, so the Worker gets no requests. "+
			"Choose other ports with --base-port.")
	case d.project != nil && d.workers:
		fmt.Fprintf(d.say, "\nWeb port: http://localhost:%s/\n", port)
	case err == nil:
		fmt.Fprintf(d.say, "  curl -d 1 localhost:%s/v1/objects/Counter/hello/Increment\n\n", port)
		fmt.Fprintf(d.say, "Web port: http://localhost:%s/\n", port)
	}
	fmt.Fprintf(d.say, "Console: http://%s/ui/\n", d.addrs.HTTP)
	if d.o.session() {
		fmt.Fprintln(d.say, "Objects are copied from the cluster when they are first called. "+
			"Ctrl-C ends the session, and deletes its data.")
		return
	}
	fmt.Fprintf(d.say, "Data: %s. Ctrl-C stops the node.\n", d.o.data)
}
