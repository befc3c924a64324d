#!/usr/bin/env bash
# Compares the rate at which a node and nginx serve a static asset.
#
#   bench/assets.sh ./ringfence     needs nginx, wrk, curl, openssl and gzip; takes two minutes
#
# Both serve one script over TLS, with HTTP/1.1, to 64 connections. nginx has a compressed copy on
# disk (gzip_static), and no access log. The ratio is the node's rate divided by nginx's.
set -euo pipefail
binary=$(realpath "${1:?name the binary of ringfence}")
script=$(realpath "$(dirname "$0")/../transport/web/ringfence.js")
[ -n "${INSIDE:-}" ] || INSIDE=1 exec unshare -rn bash "$0" "$binary"
ip link set lo up
dir=$(mktemp -d) && cd "$dir"
trap 'kill $(jobs -p); wait; rm -rf "$dir"' EXIT

mkdir -p tls site/public
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
  -keyout tls/tls.key -out tls/tls.crt 2>/dev/null
cp "$script" site/public/app.js
echo '{"name": "site", "compatibility_date": "2026-06-01", "assets": {"directory": "public"}}' \
  >site/wrangler.json
"$binary" node --data data --shards 4 --workers --web 127.0.0.1:8443 --web-tls tls >log 2>&1 &
timeout 60 sh -c 'until grep -q "^serving at" log; do sleep 0.1; done'
"$binary" deploy site >/dev/null

gzip -k site/public/app.js
temporary=$(printf "%s_temp_path $dir;" client_body proxy fastcgi uwsgi scgi)
cat >nginx.conf <<END
user root; worker_processes auto; pid $dir/nginx.pid; daemon off; events {}
http {
  access_log off; keepalive_requests 1000000; gzip_static on; open_file_cache max=10; $temporary
  ssl_certificate $dir/tls/tls.crt; ssl_certificate_key $dir/tls/tls.key; ssl_protocols TLSv1.3;
  server { listen 127.0.0.1:9443 ssl; root $dir/site/public; }
}
END
PATH=$PATH:/usr/sbin nginx -e "$dir/nginx.log" -c "$dir/nginx.conf" &
for port in 8443 9443; do
  curl -fsk --noproxy '*' --retry 10 --retry-connrefused https://127.0.0.1:$port/app.js |
    cmp - "$script"
done

measure() {
  wrk -t 1 -c 64 -d 5s -H "Accept-Encoding: $2" "https://127.0.0.1:$1/app.js" |
    awk '/Non-2xx/ { exit 1 } /^Requests\/sec/ { printf "%.0f", $2 }'
}
echo "a script of $(wc -c <"$script") bytes, $(wc -c <site/public/app.js.gz) with gzip"
for coding in gzip identity; do
  for round in 1 2 3 4 5; do
    node=$(measure 8443 $coding) && nginx=$(measure 9443 $coding)
    echo "$coding $round $node $nginx" |
      awk '{ printf "%s, round %d: %d/s, nginx %d/s, ratio %.2f\n", $1, $2, $3, $4, $3 / $4 }'
  done
done
