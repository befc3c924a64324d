package scan

import "github.com/google/btree"

// FewWrites is how many writes a listing may as well walk and sort.
const FewWrites = 32

// walksBeforeSort is about how many walks over all writes cost as much as keeping them in order.
const walksBeforeSort = 4

// Keys keeps the keys of a layer in order, once the layer is listed often. Until then it holds
// nothing, so writes that nobody lists cost nothing. The zero value is ready.
type Keys struct {
	tree  tree
	walks int
}

// tree hides the generic type from the packages that hold Keys.
type tree interface {
	ReplaceOrInsert(string) (string, bool)
	Delete(string) (string, bool)
	AscendRange(start, end string, fn btree.ItemIteratorG[string])
	DescendLessOrEqual(end string, fn btree.ItemIteratorG[string])
}

// IsSorted reports whether k holds the keys.
func (k *Keys) IsSorted() bool { return k.tree != nil }

// NoteWalk notes that a listing has walked more than FewWrites writes. If IsSorted is true
// afterwards, the caller must add all its keys.
func (k *Keys) NoteWalk() {
	if k.walks++; k.walks == walksBeforeSort {
		const degree = 16
		k.tree = btree.NewOrderedG[string](degree)
	}
}

// Add adds a key, if IsSorted.
func (k *Keys) Add(key string) {
	if k.tree != nil {
		k.tree.ReplaceOrInsert(key)
	}
}

// Remove removes a key.
func (k *Keys) Remove(key string) {
	if k.tree != nil {
		k.tree.Delete(key)
	}
}

// Each calls fn for the keys in r until it returns false. IsSorted must be true.
func (k *Keys) Each(r Range, fn func(key string) bool) {
	start, end := string(r.Start), string(r.End)
	if !r.Reverse {
		k.tree.AscendRange(start, end, fn)
		return
	}
	k.tree.DescendLessOrEqual(end, func(key string) bool {
		return key == end || key >= start && fn(key)
	})
}
