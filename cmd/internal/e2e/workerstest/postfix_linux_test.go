//go:build slow

package workerstest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/emersion/go-smtp"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// postfixBase is what the page assumes. It also retries sooner, and discards outgoing mail.
const postfixBase = `compatibility_level = 3.6
queue_directory = DIR/queue
data_directory = DIR/data
maillog_file = DIR/log
maillog_file_prefixes = DIR
myhostname = mx.example.com
mydestination =
alias_maps =
inet_interfaces = 127.0.0.1
inet_protocols = ipv4
smtpd_peername_lookup = no
default_transport = discard
in_flow_delay = 0
queue_run_delay = 1s
minimal_backoff_time = 1s
maximal_backoff_time = 2s
`

type postfix struct {
	t   *testing.T
	dir string
}

// startPostfix runs a Postfix with its own files and process IDs. Call it after cmdtest.Isolate.
func startPostfix(t *testing.T, recipe string) postfix {
	dir, err := os.MkdirTemp("", "postfix") // its user cannot enter t.TempDir
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	save(t, dir, files{"etc/main.cf": strings.ReplaceAll(postfixBase, "DIR", dir), "log": ""})
	rig.Host{}.Shell(t, "cd "+dir, "chmod 755 .", "mkdir queue", "export MAIL_CONFIG=$PWD/etc",
		"cp /etc/postfix/master.cf.proto etc/master.cf", recipe,
		"postconf -F '*/*/chroot = n' 'qmgr/unix/wakeup = 1'",
		"touch -d yesterday etc/*") // Postfix waits until new files have settled

	c := exec.Command("unshare", "--pid", "--kill-child", "sh", "-c",
		`postfix -c "$0" start-fg; exit`, filepath.Join(dir, "etc"))
	local.BindToParent(c)
	running := &process{Process: cmdtest.Start(t, c, nil), t: t}
	p := postfix{t, dir}
	t.Cleanup(func() {
		if t.Failed() {
			log := p.log()
			t.Logf("Postfix:\n%s", log[max(len(log)-4000, 0):])
		}
	})
	running.until("Postfix to start", func() bool { return p.count("daemon started") > 0 })
	return p
}

func (p postfix) log() string           { return pagetest.Read(p.t, filepath.Join(p.dir, "log")) }
func (p postfix) count(text string) int { return strings.Count(p.log(), text) }

func (p postfix) await(text string, count int) {
	p.t.Helper()
	cmdtest.EventuallyWithin(p.t, patience, text, func() bool { return p.count(text) >= count })
}

func (p postfix) submit(name string, number int) {
	p.t.Helper()
	check(p.t, sendSMTP("ann@example.org", name+"@example.com",
		fmt.Sprintf("Subject: %d\n\nhi\n", number)))
}

// sendSMTP gives a message to Postfix.
func sendSMTP(from, to, text string) error {
	c, err := smtp.Dial("127.0.0.1:25")
	if err != nil {
		return err
	}
	defer c.Close()
	return c.SendMail(from, []string{to}, strings.NewReader(text))
}

func TestPostfixLosesAndBouncesNothing(t *testing.T) {
	slowtest.Step(t, "postfix")
	if !cmdtest.Isolate(t) {
		return
	}

	page := pagetest.Read(t, manual+"email.md")
	p := startPostfix(t, pagetest.FindPart(t, page, "postfix"))
	_, line, _ := strings.Cut(pagetest.FindPart(t, page, "flags"), " -- ")
	flags := strings.Fields(strings.ReplaceAll(line, `\`, ""))
	lmtp := slices.Index(flags, "--lmtp")
	c := startCluster(t, t.TempDir(), 3, false, "slow", func(o *local.Options) {
		o.Flags = slices.Concat(o.Flags, flags[:lmtp], flags[lmtp+2:], []string{"--shards", "6"})
		o.FirstFlags = flags[lmtp : lmtp+2]
		o.Level = "error"
	})
	deploy := func(project files) {
		save(t, c.project, project)
		c.does("deploy")
	}
	deploy(archiveProject)

	total := 0
	submit := func(count int) {
		for range count {
			total++
			p.submit("archive", total)
		}
	}
	for _, n := range c.All {
		delivered := p.count("status=sent")
		submit(150)
		p.await("status=sent", delivered+1)
		n.Kill()
		submit(100)
		check(t, c.Start(n))
		c.serving()
	}

	const failure = "handler has failed"
	deploy(files{"index.js": strings.Replace(archiveProject["index.js"], ".add(", ".typo(", 1)})
	failures := p.count(failure)
	submit(150)
	p.await(failure, failures+150)
	c.refuses("doctor", "--json").says("workers-email-deferred")
	deploy(archiveProject)
	submit(100)
	rig.Host{}.Shell(t, "postqueue -f -c "+filepath.Join(p.dir, "etc"))

	p.await("status=sent", total)
	c.answers("", "/messages", strconv.Itoa(total))
	if bounced := p.count("status=bounced"); bounced > 0 {
		t.Fatalf("%d messages have bounced", bounced)
	}
	_, deliveries, err := fetch(c.All[0], "", "/deliveries")
	check(t, err)
	t.Logf("%d messages were stored %s times, after %d deferrals", total, deliveries,
		p.count("status=deferred"))

	blocks := pagetest.FindAll("(?s)```\\w+\n(.*?)```", pagetest.FindPart(t, page, "worker"))
	save(t, c.project, files{"wrangler.json": blocks[0], "index.js": blocks[1]})
	c.does("deploy", "--host", "none")
	p.submit("help", 1)
	p.await("to=<team@example.org>", 1)
	p.submit("nobody", 1)
	p.await("status=bounced", 1)
}
