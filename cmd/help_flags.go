package cmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const (
	helpWidth = 100
	// A flag that is wider than maxFlagWidth gets a line of its own. pflag's wrapping aligns all
	// descriptions behind the widest flag, which for --acme leaves them 30 columns.
	maxFlagWidth = 30
	flagGap      = "   "
)

// flagGroups are the sections in the help of node and gateway, each with its flags in order.
var flagGroups = []struct{ title, flags string }{
	{"Flags", "data server listen gossip http advertise-listen advertise-gossip setup help"},
	{"Cluster Flags", "join bootstrap-expect no-bootstrap cluster-name zone replicas shards " +
		"timing lease"},
	{"Security Flags", "tls insecure tls-lifetime http-tls admin-token-file"},
	{"Web Flags", "web web-open web-origin web-bench web-tls web-redirect acme acme-host " +
		"acme-email console-host"},
	{"Workers Flags", "workers workers-memory workers-budget nodejs fetch-allow trusted-proxies " +
		"proxy-headers geoip ai-server ai-model ai-key-file"},
	{"Email Flags", "email-domains email-relay email-password-file email-tls email-bounces lmtp " +
		"lmtp-allow"},
	{"Backup Flags", "backup backup-every backup-keep backup-key-file ignore-successor"},
	{"Maintenance Flags", "stop-delay drain-timeout leave-on-stop move-pause replace-after " +
		"quarantine scrub-every"},
	{"Resource Flags", "max-activations sql-memory disk-reserve snapshot-rate"},
}

func init() {
	cobra.AddTemplateFunc("localFlagsHelp", localFlagsHelp)
	cobra.AddTemplateFunc("inheritedFlagsHelp", func(c *cobra.Command) string {
		return flagTable(visibleFlags(c.InheritedFlags()))
	})
}

// wrapFlags replaces the two lists of flags in cobra's help, for root and all commands below it.
func wrapFlags(root *cobra.Command) {
	root.SetUsageTemplate(strings.NewReplacer(
		"Flags:\n{{.LocalFlags.FlagUsages", "{{localFlagsHelp .",
		"{{.InheritedFlags.FlagUsages", "{{inheritedFlagsHelp .",
	).Replace(root.UsageTemplate()))
}

// localFlagsHelp returns the sections of the help that list a command's own flags.
func localFlagsHelp(c *cobra.Command) string {
	rest := visibleFlags(c.LocalFlags())
	if c.Name() != "node" && c.Name() != "gateway" {
		return "Flags:\n" + flagTable(rest)
	}

	var sections []string
	for _, g := range flagGroups {
		var flags []*pflag.Flag
		for name := range strings.FieldsSeq(g.flags) {
			if i := slices.Index(rest, c.Flag(name)); i >= 0 {
				flags = append(flags, rest[i])
				rest = slices.Delete(rest, i, i+1)
			}
		}
		if len(flags) > 0 {
			sections = append(sections, g.title+":\n"+flagTable(flags))
		}
	}

	if len(rest) > 0 {
		sections = append(sections, "Other Flags:\n"+flagTable(rest))
	}
	return strings.Join(sections, "\n")
}

func visibleFlags(set *pflag.FlagSet) []*pflag.Flag {
	var flags []*pflag.Flag
	set.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			flags = append(flags, f)
		}
	})
	return flags
}

// flagTable returns flags and their descriptions in two columns.
func flagTable(flags []*pflag.Flag) string {
	width := 0
	for _, f := range flags {
		name, _ := flagColumns(f)
		width = min(max(width, len(name)), maxFlagWidth)
	}

	var b strings.Builder
	for _, f := range flags {
		name, description := flagColumns(f)
		if len(name) > width {
			b.WriteString(name + "\n")
			name = ""
		}
		for _, line := range wrappedLines(description, helpWidth-width-len(flagGap)) {
			fmt.Fprintf(&b, "%-*s%s%s\n", width, name, flagGap, line)
			name = ""
		}
	}
	return b.String()
}

// flagColumns returns pflag's own two columns for a flag, with its argument and its default.
func flagColumns(f *pflag.Flag) (name, description string) {
	var alone pflag.FlagSet
	alone.AddFlag(f)

	indent, rest, _ := strings.Cut(alone.FlagUsages(), "--")
	name, description, _ = strings.Cut(rest, flagGap)
	return indent + "--" + name, description
}

// wrappedLines breaks a description at spaces. It never breaks before a flag, because scripts take
// such a line for that flag's entry, nor between "(default" and the value.
func wrappedLines(text string, width int) []string {
	var phrases []string
	for word := range strings.FieldsSeq(text) {
		if last := len(phrases) - 1; last >= 0 && (word[0] == '-' || phrases[last] == "(default") {
			phrases[last] += " " + word
		} else {
			phrases = append(phrases, word)
		}
	}

	var lines []string
	line := ""
	for _, phrase := range phrases {
		if line != "" && len(line)+1+len(phrase) > width {
			lines = append(lines, line)
			line = ""
		}
		line = strings.TrimSpace(line + " " + phrase)
	}
	return append(lines, line)
}
