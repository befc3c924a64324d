package mirror

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/access"
)

// ownPrefix begins the names of Ringfence's own classes.
const ownPrefix = "Ringfence"

// classes are the classes that a user has named, sorted. None means all.
type classes []string

// CheckClass refuses the name of a class that no mirror has.
func CheckClass(name string) error {
	if err := hosting.ValidateClass(name); err != nil {
		return err
	}

	isOwn := access.Reserved(name) || binding.IsStoreClass(name) || name == binding.ClassWorkflow
	if isOwn && !isDataStore(name) {
		return fmt.Errorf("cannot mirror %s: of Ringfence's own classes, a mirror has only %s and %s",
			name, binding.ClassD1, binding.ClassKV)
	}
	return nil
}

func isDataStore(class string) bool { return class == binding.ClassD1 || class == binding.ClassKV }

func newClasses(names []string) classes {
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// has reports whether a class belongs into the file. By default it leaves out all that may be
// Ringfence's own: a later release may keep secrets in a class that this one does not know.
func (c classes) has(class string) bool {
	if len(c) > 0 {
		return slices.Contains(c, class)
	}
	return !strings.HasPrefix(class, ownPrefix) || isDataStore(class)
}

func (c classes) String() string { return strings.Join(c, " ") }

// isLedger reports whether a storage key is a store's record of a recent write. Such a record has
// the reply, and thus rows that may be deleted since.
func isLedger(class string, name []byte) bool {
	return isDataStore(class) && strings.HasPrefix(string(name), binding.LedgerPrefix)
}
