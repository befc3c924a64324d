//go:build slow

package setupcmd_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
)

const loaderProject = `cat > wrangler.json <<'END'
{"name": "shop", "main": "index.js", "compatibility_date": "2026-06-01",
 "worker_loaders": [{"binding": "LOADER"}]}
END
cat > index.js <<'END'
export default { fetch: (request, env) => env.LOADER.load({
  compatibilityDate: "2026-06-01", mainModule: "main.js",
  modules: { "main.js": "export default { fetch: () => new Response('loaded ' + 6 * 7) }" },
}).getEntrypoint().fetch(request) }
END
`

func TestLoadedCodeRunsUnderBothUnits(t *testing.T) {
	if !isolateWithSystemd(t) {
		return
	}
	w := newSecondDay(t)
	// A node has its unit's filters, and a child one more.
	const countFilters = "awk '/^Seccomp_filters/ { print $2 }' /proc/$(%s)/status"
	wantConfined := func(server string) {
		var node, child int
		_, _ = fmt.Sscan(w.do(server, fmt.Sprintf(countFilters+"; "+countFilters,
			"systemctl show -P MainPID ringfence",
			"grep -l ^ringfence-sand /proc/*/comm | head -n 1 | cut -d / -f 3")), &node, &child)
		if node == 0 || child != node+1 {
			t.Errorf("on %s, the node has %d filters and its child %d", server, node, child)
		}
	}

	w.addServer("two", "new")
	w.point("two")
	out := w.do("two", "ringfence setup ops.example.com --shards 4 --timing slow --backup "+
		"/mnt/backup/shop --acme "+w.ca.URL)
	w.do("laptop", loaderProject+"ringfence login "+tokenText.FindString(out)+"; ringfence deploy")
	w.awaitSite("two", "https://shop.ops.example.com/", "loaded 42")
	wantConfined("two")

	w.addServer("one", "new")
	rig.Host{}.Shell(t, "cp ../../ringfence/deploy/ringfence.service "+w.nas)
	w.do("one", readCommands(t, "keys")+"cp /nas/ringfence.service .")
	w.do("one", strings.Replace(readCommands(t, "unit"), "FLAGS=--timing=slow",
		"'FLAGS=--timing=slow --workers --web=127.0.0.1:7423'", 1))
	w.do("one", loaderProject+"ringfence deploy --tls /etc/ringfence/tls")
	w.await("one", "curl -s -H 'Host: shop.localhost' localhost:7423", "loaded 42")
	wantConfined("one")
}
