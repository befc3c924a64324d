# shellcheck shell=bash
# Installs the programs that steps need. A step whose program cannot be installed fails.

# need TEST PACKAGE… installs Debian packages unless the test passes.
need() {
  eval "$1" >/dev/null 2>&1 && return
  { apt-get update -q && apt-get install -y -q --no-install-recommends "${@:2}"; } >/dev/null 2>&1 &&
    return
  echo "cannot install ${*:2}: install them, or run as root"
  exit 1
}

# need_promtool unpacks promtool into the cache, unless it is on the PATH. Before Debian 13 it is
# part of the package prometheus, whose installation would start a server.
need_promtool() {
  local dir=$cache/promtool
  PATH=$PATH:$dir/usr/bin
  command -v promtool >/dev/null && return
  mkdir -p "$dir"
  (
    cd "$dir" || exit
    apt-get update -q || true # only root may
    { apt-get download promtool || apt-get download prometheus; } && dpkg-deb -x ./*.deb .
    rm -f ./*.deb
  ) >/dev/null 2>&1 || true
  command -v promtool >/dev/null && return
  echo 'cannot fetch promtool: put it on the PATH'
  exit 1
}

# need_conda PROGRAM PACKAGE installs a package of conda-forge into the cache, unless its program is
# on the PATH.
need_conda() {
  PATH=$PATH:$cache/$2/bin
  command -v "$1" >/dev/null && return
  micromamba create -y -q -p "$cache/$2" -c conda-forge "$2" >/dev/null 2>&1 && return
  echo "cannot install $2: put $1 or micromamba on the PATH"
  exit 1
}

# need_version PROGRAM VERSION puts one version of a program first on the PATH. It installs the
# package of conda-forge that has the program's name.
need_version() {
  PATH=$cache/$1-$2/bin:$PATH
  [[ $("$1" --version 2>/dev/null) =~ [\ v]"$2"($|[[:space:]]) ]] && return
  micromamba create -y -q -p "$cache/$1-$2" -c conda-forge "$1=$2" >/dev/null 2>&1 &&
    hash -r && return
  echo "cannot install $1 $2: put it or micromamba on the PATH"
  exit 1
}

# The version is fixed, because the site's style and tests name elements of mdBook's theme.
need_mdbook() { need_version mdbook 0.5.2; }

# Wrangler needs Node 22 or later, and the answers of the step streams are recorded with 22.
need_node22() {
  PATH=$cache/node22/bin:$PATH
  node -e 'process.exit(parseInt(process.versions.node) === 22 ? 0 : 1)' 2>/dev/null && return
  micromamba create -y -q -p "$cache/node22" -c conda-forge nodejs=22 >/dev/null 2>&1 &&
    hash -r && return
  echo 'cannot install Node 22: put it or micromamba on the PATH'
  exit 1
}

# need_node26 puts a Node.js that can run V8 first on the PATH. NODE_MAJOR=24 takes the oldest.
need_node26() {
  local major=${NODE_MAJOR:-26} spec
  PATH=$cache/node$major/bin:$PATH
  [ -x "$cache/node$major/bin/node" ] && hash -r && return
  spec=$([ "$major" = 24 ] && echo 24.16 || echo "$major")
  micromamba create -y -q -p "$cache/node$major" -c conda-forge "nodejs=$spec" >/dev/null 2>&1 &&
    hash -r && return
  # A newer one must not stand in for the oldest, or that would pass unchecked.
  [ "$major" != 24 ] &&
    node -e 'process.exit(parseInt(process.versions.node) < 25 ? 1 : 0)' 2>/dev/null && return
  echo "cannot install Node $spec: put micromamba on the PATH, or unpack it as $cache/node$major"
  exit 1
}

# need_packages KIND DIR installs the packages of the conformance tests of a kind, without running
# their scripts. They stay in DIR, with their lock file, until package.json changes.
need_packages() {
  local pinned=cmd/internal/e2e/conform/testdata/$1/package.json dir=$2
  shift 2 # the rest are flags of npm
  need 'command -v ip' iproute2
  need_node22
  cmp -s "$pinned" "$dir/installed" && return
  mkdir -p "$dir" && cp "$pinned" "$dir"
  npm install --prefix "$dir" --legacy-peer-deps --ignore-scripts --no-audit --no-fund \
    --no-update-notifier --loglevel error "$@"
  cp "$dir/package.json" "$dir/installed"
}

# need_postgres installs PostgreSQL into the cache, unless the machine has it. Debian's package
# would start a server.
need_postgres() {
  PATH=$PATH$(printf ':%s' /usr/lib/postgresql/*/bin "$cache/postgresql/bin")
  command -v initdb >/dev/null && return
  micromamba create -y -q -p "$cache/postgresql" -c conda-forge postgresql >/dev/null 2>&1 && return
  echo 'cannot install PostgreSQL: put initdb or micromamba on the PATH'
  exit 1
}

# need_kubernetes puts the programs of .ci/kubernetes/cluster, and Helm, first on the PATH. The
# versions are fixed, because the script's flags and configuration files depend on them.
need_kubernetes() {
  local dir=$cache/kubernetes package missing=
  local pinned=(kubernetes-server=1.34.3 kubernetes-client=1.34.3 kubernetes-helm=4.2.0
    etcd=3.4.16 coredns=1.8.4)
  local debian=(containernetworking-plugins nftables iproute2 gcc libc6-dev openssl)
  PATH=$dir/bin:$PATH:/usr/sbin
  need "dpkg -s ${debian[*]}" "${debian[@]}"
  need 'command -v containerd && command -v runc' containerd runc

  for package in "${pinned[@]}"; do
    compgen -G "$dir/conda-meta/${package/=/-}-*" >/dev/null || missing=yes
  done
  [ -n "$missing" ] || return 0
  micromamba create -y -q -p "$dir" -c conda-forge "${pinned[@]}" >/dev/null 2>&1 &&
    hash -r && return
  echo "cannot install ${pinned[*]}: put micromamba on the PATH"
  exit 1
}

# need_postfix installs Postfix without a configuration, so that no mail server starts.
need_postfix() {
  PATH=$PATH:/usr/sbin
  command -v postfix >/dev/null && return
  debconf-set-selections <<<'postfix postfix/main_mailer_type select No configuration'
  # Without --no-remove, apt would replace the machine's own mail server.
  DEBIAN_FRONTEND=noninteractive need false --no-remove postfix
}

# need_exim unpacks Exim into the cache, unless it is on the PATH, and installs only its libraries.
# Its package would replace Postfix.
need_exim() {
  local dir=$cache/exim package=exim4-daemon-light libraries
  PATH=$PATH:$dir/usr/sbin
  command -v exim4 >/dev/null && ! ldd "$(command -v exim4)" | grep -q 'not found' && return
  mkdir -p "$dir"
  (
    cd "$dir" || exit
    apt-get update -q || true # only root may
    apt-get download "$package" && dpkg-deb -x ./*.deb . && chmod u-s usr/sbin/exim4
    rm -f ./*.deb
  ) >/dev/null 2>&1 || true
  if ! command -v exim4 >/dev/null; then
    echo 'cannot fetch Exim: put exim4 on the PATH'
    exit 1
  fi

  mapfile -t libraries < <(LC_ALL=C apt-cache depends "$package" |
    awk '$1 == "Depends:" && $2 ~ /^lib/ { print $2 }')
  need "dpkg -s ${libraries[*]}" --no-remove "${libraries[@]}"
}
