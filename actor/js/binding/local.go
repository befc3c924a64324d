package binding

// The kinds of local bindings. Each process provides those by itself, so they reach no other Worker
// and no stored data, and the table of deployments does not have them. Props has their settings.
const (
	VersionMetadata Kind = "version_metadata"
	Hyperdrive      Kind = "hyperdrive"
	RateLimit       Kind = "ratelimits"
	AI              Kind = "ai"
)

// Images is a kind that Ringfence lacks. It stops no deployment, because frameworks add it to
// projects that never use it.
const Images Kind = "images"
