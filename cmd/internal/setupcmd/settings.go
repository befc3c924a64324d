package setupcmd

import (
	"cmp"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/nodecmd"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/store/backup"
)

const (
	defaultListen = "0.0.0.0:7420"
	defaultWeb    = ":443"
	redirectPort  = 80
)

// layout says where the files are.
type layout struct{ config, data, unit string }

func (l layout) settingsFile() string { return filepath.Join(l.config, "setup.json") }
func (l layout) serverFile() string   { return filepath.Join(l.config, "server.json") }
func (l layout) tokenFile() string    { return filepath.Join(l.config, "token") }
func (l layout) keyFile() string      { return filepath.Join(l.config, nodecmd.BackupKeyFile) }
func (l layout) envFile() string      { return filepath.Join(l.config, "node.env") }
func (l layout) addressFile() string  { return filepath.Join(l.config, nodecmd.ChosenAddressFile) }
func (l layout) aiKeyFile() string    { return filepath.Join(l.config, "ai.key") }
func (l layout) tlsDir() string       { return filepath.Join(l.config, "tls") }

func (l layout) emailPasswordFile() string { return filepath.Join(l.config, "email.password") }

// settingsFormat is that of this release. The files of 0.4.0 have none.
const settingsFormat = 1

// settings are the contents of setup.json. Later versions read them, so the tags never change.
type settings struct {
	Format    int               `json:"format,omitempty"`
	Program   string            `json:"program"`
	Listen    string            `json:"listen"`
	Advertise string            `json:"advertise"` // a host
	Web       string            `json:"web"`
	Redirect  string            `json:"web_redirect,omitempty"`
	Join      []string          `json:"join,omitempty"`
	Flags     map[string]string `json:"flags"` // those that all nodes share; "" is a flag alone
	NodeArgs  []string          `json:"node_args,omitempty"`
	Env       map[string]string `json:"env,omitempty"`
	// AdvertiseChosen says that the user has not given Advertise, so it follows the server.
	AdvertiseChosen bool `json:"advertise_chosen,omitempty"`
	// NodeJS is no entry of Flags, because each server has its own.
	NodeJS string `json:"nodejs,omitempty"`
	// PlainBackup says that the cluster does not encrypt its backup, and AskedPlain that the user
	// has told setup so.
	PlainBackup bool `json:"plain_backup,omitempty"`
	AskedPlain  bool `json:"asked_plain,omitempty"`

	// Self says that `node --setup` has made the files. Package shell reads it too.
	Self bool `json:"self,omitempty"`
	// Founded says that this server has had data, so that an empty directory means a lost disk.
	Founded bool `json:"founded,omitempty"`
	// Shards and Timing are those with which this server has founded its cluster.
	Shards int    `json:"shards,omitempty"`
	Timing string `json:"timing,omitempty"`
	// JoinedWith is the ID of the last token. A repetition needs no valid one.
	JoinedWith string `json:"joined_with,omitempty"`
	// Cluster is the ID of the cluster that this token was from.
	Cluster string `json:"cluster,omitempty"`
	// Standby says that the service follows the backup of the cluster Follows, and runs no node.
	// TookOver says that it has done so, and now runs the successor.
	Standby  bool   `json:"standby,omitempty"`
	Follows  string `json:"follows,omitempty"`
	TookOver bool   `json:"took_over,omitempty"`
	// Unfinished says that the service may not have the files yet.
	Unfinished bool `json:"unfinished,omitempty"`
	// Login is the first admin's token, until it has been printed.
	Login string `json:"login,omitempty"`
}

func (s *settings) name() string { return s.Flags["console-host"] }

// backup returns the backup's URL, or "" if there is no backup.
func (s *settings) backup() string {
	if url := s.Flags["backup"]; url != backup.None {
		return url
	}
	return ""
}

func (s *settings) hasFlag(name string) bool {
	_, ok := s.Flags[name]
	return ok
}

func isDirectory(url string) bool { return filepath.IsAbs(url) }

func (s *settings) formatGossip(host string) string {
	_, port := splitAddr(s.Listen)
	return joinAddr(host, port+1)
}

// formatHTTP returns the address for metrics, which are not for the public unless the user says so.
func (s *settings) formatHTTP() string {
	given := s.findFlag("http")
	if _, port := splitAddr(given); port != 0 {
		return given
	}

	host, port := splitAddr(s.Listen)
	if ip, _ := netip.ParseAddr(host); !ip.IsLoopback() {
		host = "127.0.0.1"
	}
	return joinAddr(host, port+local.HTTPOffset)
}

// formatServer returns the address at which commands on this machine reach the node.
func (s *settings) formatServer() string {
	if host, port := splitAddr(s.Listen); isWildcard(host) {
		return joinAddr("127.0.0.1", port)
	}
	return s.Listen
}

func isWildcard(host string) bool {
	ip, _ := netip.ParseAddr(host)
	return host == "" || ip.IsUnspecified()
}

// port is an address that the node binds.
type port struct{ addr, flag, users string }

func (s *settings) listPorts() []port {
	host, _ := splitAddr(s.Listen)
	ports := []port{
		{s.Web, "--web", "for visitors and the console"},
		{s.Listen, "--listen", "for your commands and the other servers"},
		{s.formatGossip(host), "--listen", "only for the other servers"},
		{s.formatHTTP(), "--listen", ""},
	}
	if s.Redirect != "off" && (s.hasFlag("acme") || s.Redirect != "") {
		host, _ := splitAddr(s.Web)
		ports = slices.Insert(ports, 0, port{cmp.Or(s.Redirect, joinAddr(host, redirectPort)),
			"--web-redirect", "for the CA's challenges, and redirects to HTTPS"})
	}

	addr := s.findFlag("lmtp")
	if number := nodecmd.LMTPPort(addr); number > 0 {
		host, _ := splitAddr(addr)
		lmtp := port{addr: joinAddr(host, number), flag: "another --lmtp after --"}
		if s.findFlag("lmtp-allow") != "" {
			lmtp.users = "only for your mail server"
		}
		ports = append(ports, lmtp)
	}
	return ports
}

// formatCommand returns the node's command line.
func (s *settings) formatCommand(l layout) []string {
	args := []string{s.Program, "node", "--data", l.data, "--no-bootstrap",
		"--listen", s.Listen, "--advertise-listen", s.Advertise}
	if !s.namesFlag("http") {
		args = append(args, "--http", s.formatHTTP())
	}
	args = append(args, "--tls", l.tlsDir(), "--admin-token-file", l.tokenFile(),
		"--log-level", "info", "--web", s.Web)
	if s.Redirect != "" {
		args = append(args, "--web-redirect", s.Redirect)
	}
	if s.NodeJS != "" {
		args = append(args, "--nodejs", s.NodeJS)
	}
	if len(s.Join) > 0 {
		args = append(args, "--join", strings.Join(s.Join, ","))
	}
	for _, name := range slices.Sorted(maps.Keys(s.Flags)) {
		if !s.namesFlag(name) {
			args = append(args, formatFlag(name, s.Flags[name])...)
		}
	}
	switch {
	case s.backup() == "":
	case !s.PlainBackup:
		args = append(args, "--backup-key-file", l.keyFile())
	case (s.AskedPlain || !isDirectory(s.backup())) && !s.namesFlag("backup-key-file"):
		args = append(args, "--backup-key-file", backup.None)
	}
	return append(args, s.NodeArgs...)
}
