//go:build slow

package workerstest

import (
	"bytes"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"flag"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var clip = flag.String("visitors.clip", "",
	"a video of more than 200 s for TestBusyPageOverTLSInBrowser (default: a silent sound)")

// The streams send one event each, and then stay open. So the page ends only if each event arrives
// at once, and if no stream keeps another request from beginning.
var busySite = files{
	"wrangler.json": `{"name": "site", "main": "w.js", "compatibility_date": "2026-06-01",
	"assets": {"directory": "public"}}`,
	"w.js": `const endless = (type, text) => new Response(new ReadableStream({
		start(c) { c.enqueue(new TextEncoder().encode(text)); setInterval(() => {}, 1000) } }),
		{ headers: { "content-type": type } })
	const routes = {
		events: () => endless("text/event-stream", "data: hello\n\n"),
		lines: () => endless("application/x-ndjson", "[1]\n"),
		cf: ({ cf }) => new Response(cf.httpProtocol + " " + cf.tlsVersion),
		async upload(r) {
			let size = 0
			for await (const piece of r.body) size += piece.length
			return new Response(size)
		},
		socket() {
			const [client, server] = Object.values(new WebSocketPair())
			server.accept()
			server.addEventListener("message", e => server.send(e.data + " back"))
			return new Response(null, { status: 101, webSocket: client })
		},
	}
	export default { fetch: r =>
		routes[r.url.split("/")[3]]?.(r) ?? new Response(null, { status: 404 }) }`,
	"public/index.html": `<!doctype html><meta charset="utf-8"><title>Busy</title>
	<button id="start">Start</button><video muted preload="metadata"></video>
	<output id="result"></output>
	<script>
	const once = (target, name) => new Promise((done, fail) => {
		target.addEventListener(name, done)
		target.addEventListener("error", () => fail(new Error("no " + name)))
	})
	async function talk() {
		const socket = new WebSocket("wss://" + location.host + "/socket")
		await once(socket, "open")
		socket.send("there")
		return (await once(socket, "message")).data
	}
	async function seek() {
		const video = document.querySelector("video")
		video.src = "/clip.mp4"
		await once(video, "loadedmetadata")
		video.currentTime = 200
		await once(video, "seeked")
		return video.currentTime
	}
	async function readLine() {
		const r = await fetch("/lines"), { value } = await r.body.getReader().read()
		return r.headers.get("content-encoding") + " " + new TextDecoder().decode(value).trim()
	}
	async function run() {
		const streams = Array.from({ length: 20 }, (_, i) => new EventSource("/events/" + i))
		await Promise.all(streams.map(s => once(s, "message")))
		const text = async (...args) => (await fetch(...args)).text()
		const results = await Promise.all([talk(), seek(), readLine(), text("/cf"),
			text("/upload", { method: "PUT", body: new Blob([new Uint8Array(20e6)]) })])
		return [...results, streams.filter(s => s.readyState === s.OPEN).length,
			(await fetch("/", { cache: "no-store" })).headers.get("content-encoding")].join(", ")
	}
	document.querySelector("button").onclick = async () =>
		document.querySelector("output").textContent = await run().catch(String)
	</script>`,
}

// makeSilence returns five minutes of sound as a WAV file, which a video element plays and seeks.
func makeSilence(t *testing.T) []byte {
	const rate, size = 48000, 300 * 48000
	var b bytes.Buffer
	for _, field := range []any{[]byte("RIFF"), uint32(36 + size), []byte("WAVEfmt "), uint32(16),
		[]uint16{1, 1}, []uint32{rate, rate}, []uint16{1, 8}, []byte("data"), uint32(size),
		bytes.Repeat([]byte{0x80}, size)} {
		check(t, binary.Write(&b, binary.LittleEndian, field))
	}
	return b.Bytes()
}

// writeSiteCertificate returns a directory for --web-tls.
func writeSiteCertificate(t *testing.T) string {
	server := httptest.NewTLSServer(nil)
	server.Close()
	pair, dir := server.TLS.Certificates[0], t.TempDir()
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	check(t, err)
	for name, block := range map[string]*pem.Block{"tls.key": {Type: "PRIVATE KEY", Bytes: key},
		"tls.crt": {Type: "CERTIFICATE", Bytes: pair.Certificate[0]}} {
		check(t, os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(block), 0o600))
	}
	return dir
}

func TestBusyPageOverTLSInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	tab := browser.Start(t)
	dir, video := t.TempDir(), makeSilence(t)
	if *clip != "" {
		var err error
		video, err = os.ReadFile(*clip)
		check(t, err)
	}
	save(t, dir, busySite)
	save(t, dir, files{"public/clip.mp4": string(video)})
	c := startCluster(t, dir, 1, false, "slow", func(o *local.Options) {
		o.Flags = append(o.Flags, "--web-tls", writeSiteCertificate(t))
	})
	c.does("deploy")
	tab.Do(chromedp.Navigate("https://"+c.All[0].Web), chromedp.Click("#start"))
	tab.Until(`document.querySelector("output").textContent !== ""`)
	const want = "there back, 200, gzip [1], HTTP/2 TLSv1.3, 20000000, 20, br"
	if got := tab.Text("#result"); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
