package binding

import "slices"

// The kinds of local bindings. Each process provides those by itself, so they reach no other Worker
// and no stored data, and the table of deployments does not have them. Props has their settings.
const (
	VersionMetadata Kind = "version_metadata"
	Hyperdrive      Kind = "hyperdrive"
	RateLimit       Kind = "ratelimits"
	AI              Kind = "ai"
	SendEmail       Kind = "send_email"
	Loader          Kind = "worker_loaders"
)

// HasLoader reports whether one of the bindings is a Loader.
func HasLoader(local []Binding) bool {
	return slices.ContainsFunc(local, func(b Binding) bool { return b.Kind == Loader })
}

// Images is a kind that Ringfence lacks. It stops no deployment, because frameworks add it to
// projects that never use it.
const Images Kind = "images"

// HyperdrivePrefix and the name of a Hyperdrive binding make the name of the secret that has its
// connection string. Wrangler has an environment variable of that name.
const HyperdrivePrefix = "CLOUDFLARE_HYPERDRIVE_LOCAL_CONNECTION_STRING_"

// HyperdrivePreviewPrefix is like HyperdrivePrefix, for the database of the editor's preview.
const HyperdrivePreviewPrefix = "PREVIEW_"

// FindHyperdriveSecret returns the name of the secret that has a binding's connection string, or
// "". The secret may also have the binding's own name.
func FindHyperdriveSecret(name string, secrets map[string]string) string {
	for _, secret := range []string{HyperdrivePrefix + name, name} {
		if _, ok := secrets[secret]; ok {
			return secret
		}
	}
	return ""
}
