# shellcheck shell=bash
# shellcheck disable=SC2154 # The sourcing script sets here, name and part.
# Shared by the etcd comparison benchmarks: locates Debian's etcd sources, checks the prerequisites, and builds. The
# sourcing script sets here (the directory of main.go), name (the program) and part (the etcd package to measure).

readonly gopath=/usr/share/gocode
readonly library=$gopath/src/go.etcd.io/etcd
readonly packages=(golang-go golang-etcd-server-dev)
readonly program=$here/../../artifacts/$name/rival

install_packages() {
  if ! command -v apt-get >/dev/null; then
    echo "--install requires apt-get, which is not on the PATH. Install ${packages[*]} manually." >&2
    exit 3
  fi
  if ((EUID != 0)); then
    echo "--install must be run as root, because apt-get installs ${packages[*]} system-wide." >&2
    exit 3
  fi
  apt-get update
  exec apt-get install --yes --no-install-recommends "${packages[@]}"
}

require_packages() {
  local missing=()
  command -v go >/dev/null || missing+=("the Go compiler (Debian's golang-go)")
  [[ -d $library/$part ]] || missing+=("etcd's sources in $library (Debian's golang-etcd-server-dev)")
  if ((${#missing[@]} > 0)); then
    printf 'The rival needs %s.\n' "${missing[@]}" >&2
    echo "Install with: apt-get update && apt-get install ${packages[*]}" >&2
    echo "or, as root: tools/$name/run --install" >&2
    exit 3
  fi
}

build() {
  if [[ ! -x $program || $here/main.go -nt $program ]]; then
    mkdir -p "$(dirname "$program")"
    # Builds from installed sources only, without downloading modules.
    (cd "$here" && GO111MODULE=off GOPATH=$gopath GOFLAGS='' go build -o "$program" main.go)
  fi
}

etcd_version() {
  local etcd go
  etcd=$(sed -n 's/^[[:space:]]*Version  *= "\(.*\)"$/\1/p' "$library/version/version.go")
  go=$(go env GOVERSION)
  echo "etcd $part $etcd ($1), ${go/go/Go }"
}

# Handles the common options, or runs the program.
run_rival() {
  local description=$1
  shift
  case ${1:-} in
    --help | -h)
      usage
      exit 0
      ;;
    --install)
      install_packages
      ;;
  esac

  require_packages
  build
  if [[ ${1:-} == --version ]]; then
    etcd_version "$description"
    exit 0
  fi

  exec "$program" "$@"
}
