package subprocess

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// Serve returns at once, unless this process is a child of f.Call. Then it runs f and exits.
//
// An init function of the package that calls f must call Serve. That works in every program, with
// any main function. Otherwise the child would run the whole program again.
func (f *Func[In, Out]) Serve() {
	if len(os.Args) != 2 || os.Args[1] != f.formatArgument() {
		return
	}
	// When memory runs out, Linux then ends this process and not its parent.
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0)
	debug.SetMaxStack(int(f.Memory / 16))
	debug.SetMemoryLimit(f.Memory / 4 * 3) // or garbage would count
	go watchMemory(f.Memory)

	var in In
	if err := json.NewDecoder(os.Stdin).Decode(&in); err != nil {
		abort("cannot read the input: %v", err)
	}
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		abort("the parent has ended")
	}()
	var r result[Out]
	var err error
	if r.Value, err = f.Run(in); err != nil {
		r = result[Out]{Error: err.Error()}
	}
	text, err := json.Marshal(r)
	if err == nil {
		_, err = fmt.Printf("\n%s", text)
	}
	if err != nil {
		abort("cannot write the result: %v", err)
	}
	os.Exit(0)
}

func abort(format string, args ...any) {
	fmt.Fprintf(os.Stderr, format+"\n", args...)
	os.Exit(1)
}

func watchMemory(limit int64) {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"}, {Name: "/memory/classes/heap/free:bytes"}}
	for range time.Tick(10 * time.Millisecond) {
		metrics.Read(samples)
		used := samples[0].Value.Uint64() - samples[1].Value.Uint64() - samples[2].Value.Uint64()
		if used > uint64(limit) {
			abort("it needs more than %d MiB of memory", limit>>20)
		}
	}
}
