package intl

import (
	"flag"
	"log"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
)

var workerd = flag.String("intl.workerd", "", "the path of workerd, whose locales to record anew")

func TestMain(m *testing.M) {
	flag.Parse()
	if *workerd == "" {
		m.Run()
	} else if err := recordLocales(); err != nil {
		log.Fatal(err)
	}
}

func recordLocales() error {
	out, err := exec.Command(*workerd, "test", "testdata/workerd.capnp").Output()
	if err != nil {
		return err
	}

	var values []string
	keys := map[string][]string{}
	for line := range strings.Lines(string(out)) {
		fields := strings.SplitN(line, " ", 3)
		value := fields[2]
		if keys[value] == nil {
			values = append(values, value)
		}
		keys[value] = append(keys[value], fields[0]+"/"+fields[1])
	}

	var text []byte
	for _, value := range values {
		text = append(text, strings.Join(keys[value], " ")+"\t"+value...)
	}
	w, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression),
		zstd.WithWindowSize(1<<20))
	if err != nil {
		return err
	}
	return os.WriteFile("locales.zst", w.EncodeAll(text, nil), 0o644)
}
