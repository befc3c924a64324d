package wiring

import (
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/transport/outage"
	"github.com/ringfence/ringfence/transport/secure"
)

// InsecureEnv is the environment variable that sets node.Config.Insecure.
const InsecureEnv = "RINGFENCE_INSECURE"

// Config holds the settings that only Ringfence's own packages give a node. All are optional.
type Config struct {
	// Certificates returns the states of the process's other certificates, such as the web port's.
	// The node reports them with its own.
	Certificates func() []secure.State
	// CheckWeb tries the web port for doctor.
	CheckWeb func(context.Context) *ops.WebStatus
	// WebMetrics are served with the node's own metrics.
	WebMetrics *admin.WebMetrics

	// JoinSettings returns what a token with the role node delivers beside the certificates.
	JoinSettings func() ([]byte, error)
	// Unready, once closed, fails /readyz, and changes nothing else.
	Unready <-chan struct{}
	// Linger is called when the node has left the cluster. The node keeps its ports and its client
	// until the channel is closed, or Run's context ends.
	Linger func() <-chan struct{}

	// Described are the classes that /v1/admin/classes and the console show. Default: all.
	Described []actor.Class
	// Stock names classes that the console sets aside while they have no objects.
	Stock []string

	// Workers makes the node store deployments and follow them. The node runs it, and adds the
	// classes of package deploy. The caller adds the engine's class.
	Workers *deploy.Follower
	// Bundler bundles the changes made in the console's editor.
	Bundler deploy.Bundler
	// Preview runs the editor's previews.
	Preview deploy.Previewer
	// RunGuard replays workflow runs before deployments.
	RunGuard deploy.RunGuard

	// IsDevelopment says that dev or up runs the node.
	IsDevelopment bool
	// From makes the node a session on another cluster's objects.
	From *overlay.Config

	// Switch can cut the node off from the network, for demonstrations and tests.
	Switch *outage.Switch
	// Machine replaces the sockets, the disk and the clock, for package nodetest and for previews.
	// It excludes Switch.
	Machine *Machine
}

// ConfigSlot stores a Config in the node.Config that embeds it. Copying one copies the other.
type ConfigSlot struct{ wired Config }

func (s *ConfigSlot) config() *Config { return &s.wired }

// ConfigOf returns the Config within a *node.Config.
func ConfigOf(c interface{ config() *Config }) *Config { return c.config() }
