//go:build mutant

package plan

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"
)

func TestScriptsSeeMutants(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.txt")
	for field, mutant := range reflect.ValueOf(&Mutant).Elem().Fields() {
		mutant.SetBool(true)
		seen := false
		for _, file := range files {
			b, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			seen = seen || play(string(b)) != string(b)
		}
		mutant.SetBool(false)
		if !seen {
			t.Errorf("no script notices %s", field.Name)
		}
	}
}
