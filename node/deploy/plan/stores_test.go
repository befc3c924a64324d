package plan

import (
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

func TestAnEntryLeadsToTheStoreOfTheDeployedWorker(t *testing.T) {
	const (
		d1, kv = binding.D1, binding.KV
		zeros  = "00000000-0000-0000-0000-000000000000"
		real   = "0b7e8f1c-52a4-4d0e-9c3b-6a1f2e3d4c5b"
	)
	table := &Table{Workers: map[string]*Worker{"shop": {Split: Split{Stable: "a"},
		Versions: []Version{{ID: "a", External: []binding.Binding{
			{Kind: d1, Name: "OLD", Target: zeros}, {Kind: d1, Name: "UP", Target: "shop.UP"},
			{Kind: d1, Name: "BARE", Target: "shop-bare"}, {Kind: d1, Name: "N", Target: "notes"},
			{Kind: kv, Name: "MY_KV", Target: "shop.MY_KV"}}}}}}}

	for _, c := range []struct {
		kind                   binding.Kind
		worker, name, id, base string
		siblings               []string
		want                   string
	}{
		{d1, "shop", "OLD", zeros, "a", nil, zeros},
		{d1, "shop", "RENAMED", zeros, "a", []string{"RENAMED"}, zeros},
		{d1, "shop", "SECOND", zeros, "a", []string{"OLD", "SECOND"}, "a"},
		{d1, "blog", "OLD", zeros, "a", nil, "a"},
		{kv, "blog", "KV", "FFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFF", "", nil, "blog.KV"},
		{d1, "blog", "OLD", "key:" + zeros, "a", nil, zeros},
		{d1, "shop", "UP", "key:" + zeros, "a", nil, zeros},
		{d1, "shop", "UP", "none", "a", nil, "shop.UP"},
		{d1, "blog", "DB", "key:notes", "a", nil, "a"},
		{d1, "shop", "OLD", real, "a", nil, real},
		{d1, "shop", "UP", "<your id>", "a", nil, "shop.UP"},
		{d1, "shop", "UP", "", "a", nil, "a"},
		{d1, "shop", "BARE", "", "", nil, "shop-bare"},
		{d1, "blog", "DB", binding.DeriveID(d1, "posts"), "posts", nil, "posts"},
		{d1, "blog", "DB", binding.DeriveID(d1, "notes"), "other", nil, "notes"},
		{kv, "blog", "A_B", binding.DeriveID(kv, "blog-a-b"), "", nil, "blog.A_B"},
		{kv, "blog", "KV", binding.DeriveID(kv, "shop-my-kv"), "", nil, "shop.MY_KV"},
		{kv, "blog", "KV", binding.DeriveID(kv, "KV"), "", nil, binding.DeriveID(kv, "KV")},
	} {
		e := binding.StoreEntry{Kind: c.kind, Worker: c.worker, Binding: c.name, ID: c.id,
			Name: c.base}
		if got := table.ChooseKey(e, c.siblings); got != c.want {
			t.Errorf("%v has the key %s, want %s", e, got, c.want)
		}
	}
}
