package movedir

import "github.com/ringfence/ringfence/cmd/internal/movecmd/oldhome"

// Format is the version of the records.
const Format = 1

// Head describes the download.
type Head struct {
	Format int    `json:"format"`
	Worker string `json:"worker"`
	// Pass counts from 1. Each record says in which pass the old home has last confirmed it.
	Pass   int     `json:"pass"`
	Stores []Store `json:"stores"`
}

// Kind is the kind of a store.
type Kind string

// The kinds.
const (
	Class Kind = "class"
	D1    Kind = "d1"
	KV    Kind = "kv"
	R2    Kind = "r2"
)

// Store is a class, a database, a namespace or a bucket.
type Store struct {
	Kind Kind   `json:"kind"`
	Name string `json:"name"` // of the class in the code, or of the binding
}

func (s Store) table(purpose string) string { return purpose + "/" + string(s.Kind) + "/" + s.Name }

// Listing says how much of a store is known.
type Listing struct {
	// Pass is the last one that has found all items. Before that, an absent item may still exist.
	Pass int `json:"pass"`
}

// Item is an object by its old ID, a database under the empty key, or a key or a file.
type Item struct {
	Listed int `json:"listed,omitempty"` // the last pass that has found it
	Pass   int `json:"pass,omitempty"`   // the last that has fetched or confirmed it

	// An object or a database has Pages.
	Name    *string `json:"name,omitempty"`
	InNames bool    `json:"in_names,omitempty"` // the user has listed its name
	InAPI   bool    `json:"in_api,omitempty"`
	IsBlank bool    `json:"blank,omitempty"`  // the API says that it has no data
	Schema  string  `json:"schema,omitempty"` // the digest; empty if it has no pages

	Scoped *oldhome.ScopedName `json:"scoped,omitempty"`
	Alarm  oldhome.AlarmState  `json:"alarm,omitempty"` // as the object has last reported it

	Key  *oldhome.Key  `json:"key,omitempty"`
	File *oldhome.File `json:"file,omitempty"`
	Body Body          `json:"body,omitzero"`
}

// Page is a page of an object or a database. Its key is the cursor that it follows, so the pages
// are a linked list, which begins with the empty key.
type Page struct {
	Pass int    `json:"pass"`
	Next string `json:"next,omitempty"`
	Body Body   `json:"body"`
}

// History says what uploads have done to an item in one cluster. It has digests of the item.
type History struct {
	// Sent are those that an upload may have stored. Each is recorded before it is sent, and all
	// before the last that has arrived are forgotten.
	Sent    []string `json:"sent,omitempty"`
	Arrived string   `json:"arrived,omitempty"`
	// Upload names the one that has sent the last of Sent, while that has not arrived.
	Upload string `json:"upload,omitempty"`
	// Refused is what an upload has not stored because of a conflict. Its error says to delete the
	// item in the cluster, so that deletion is no visitor's.
	Refused string `json:"refused,omitempty"`
	// Renamed is what an upload may have stored under the object's new name.
	Renamed string `json:"renamed,omitempty"`
}

// Heads has the Head, under the empty key.
func (d *Dir) Heads() Table[Head] { return newTable[Head](d, "head") }

// Listings has the Listing of a store, under the empty key.
func (d *Dir) Listings(s Store) Table[Listing] { return newTable[Listing](d, s.table("listing")) }

// Items returns those of a store.
func (d *Dir) Items(s Store) Table[Item] { return newTable[Item](d, s.table("items")) }

// Pages returns those of an item.
func (d *Dir) Pages(s Store, key string) Table[Page] {
	return newTable[Page](d, s.table("pages")+"/"+key)
}

// Target is a cluster that gets the download.
type Target struct {
	IsFinished bool `json:"finished,omitempty"` // the Worker is live there
}

// Targets returns them by the IDs of the clusters.
func (d *Dir) Targets() Table[Target] { return newTable[Target](d, "targets") }

// Histories returns those of a store's items. place names the cluster, and the store in it.
func (d *Dir) Histories(s Store, place string) Table[History] {
	return newTable[History](d, s.table("history")+"/"+place)
}
