#!/usr/bin/env bash
# Builds or downloads what tests need, and writes the path of each result to the file artifacts/prepared/ITEM.
# ./test calls this for the items that the selected tests declare with [Trait("Needs", "ITEM")].
#
#   eng/prepare.sh ITEM...
set -euo pipefail

# shellcheck source=eng/common.sh
source "${BASH_SOURCE[0]%/*}/common.sh"
cd "$root"

# At its default level, xz takes more than a minute for each Debian package (dpkg-deb(1), ENVIRONMENT). Older versions
# of dpkg-deb know only the level.
export DPKG_DEB_COMPRESSOR_TYPE=gzip DPKG_DEB_COMPRESSOR_LEVEL=1 MSBUILDDISABLENODEREUSE=1

# cached NAME COMMAND...
# Sets $path to a directory that the command has filled, in this or an earlier run. An interrupted command is redone.
cached() {
  path=$root/artifacts/downloads/$1
  if [[ ! -f $path/.made ]]; then
    rm -rf "$path"
    mkdir -p "$path"
    (cd "$path" && "${@:2}")
    touch "$path/.made"
  fi
}

install_conda() {
  micromamba create --yes --quiet --no-rc --prefix "$PWD/env" --override-channels --channel conda-forge "$@"
}

install_npm() {
  cp "$1/package.json" "$1/package-lock.json" .
  npm ci --ignore-scripts --no-audit --no-fund
}

install_debian() {
  ! dpkg --status "$@" >/dev/null 2>&1 || return 0
  if ((EUID != 0)); then
    echo "These tests need system packages. Run: sudo apt-get install --no-install-recommends $*" >&2
    exit 1
  fi
  apt-get update -qq || true
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends -o DPkg::Lock::Timeout=300 "$@"
}

# Extracts Debian packages without starting their services.
unpack_debian() {
  local package
  apt-get download -qq "$@"
  for package in *.deb; do
    dpkg -x "$package" .
  done
}

# Debian's libpython3.11-testsuite lacks the directory test_sqlite3, so this extracts it from the package's source.
# Private package lists leave the machine's sources unchanged.
unpack_cpython_tests() {
  local options=(-qq -o "Dir::State::lists=$PWD/apt/lists" -o "Dir::Cache=$PWD/apt" -o APT::Sandbox::User=root)
  options+=(-o "Dir::Etc::sourcelist=$PWD/apt/sources.list" -o "Dir::Etc::sourceparts=$PWD/apt/sources")
  mkdir -p apt/lists/partial apt/sources
  # shellcheck disable=SC2016 # apt-get expands these fields.
  apt-get indextargets --format 'deb-src $(REPO_URI) $(RELEASE) main' 'Label: Debian' | sort -u >apt/sources.list
  apt-get "${options[@]}" update
  apt-get "${options[@]}" source --download-only python3.11
  tar -xf python3.11_*.orig.tar.?z --strip-components 3 --wildcards '*/Lib/test/test_sqlite3'
  rm -r apt python3.11_*
}

create_wagtail_site() {
  install_conda wagtail gunicorn
  mkdir env/site
  env/bin/wagtail start mysite env/site
}

create_identity_site() {
  # Keep the repository's build settings away from the project.
  echo '<Project />' | tee Directory.{Build.props,Build.targets} >Directory.Packages.props
  echo 'root = true' >.editorconfig
  dotnet new webapp --auth Individual --no-restore -n Site -o source
  dotnet publish source -o site --disable-build-servers -p:CompressionEnabled=false
}

# Tests of upgrades depend on a package's layout and scripts. Trimming and precompiling the old program change neither,
# and take several minutes. The compiler's options must match those of build_released.
extract_release() {
  git -C "$root" archive "$1" | tar -x
  sed -i.original -e 's/PublishTrimmed=true/PublishTrimmed=false/' \
    -e 's/PublishReadyToRun=true/PublishReadyToRun=false -p:GenerateDocumentationFile=false -p:Nullable=annotations/' \
    package
  # The release may name an SDK that is no longer installed. Its target framework stays the same.
  cp "$root/global.json" .
}

# build_released PROJECT
# Builds in the tree that the release's ./package uses, so that each library is compiled only once. The program is
# self-contained, because it can behave differently on a later runtime.
build_released() {
  local tree=$path/artifacts/published/Graft.Cli-linux-x64-build
  (cd "$path" && dotnet build "$1" --configuration Release "${without_checks[@]}" -p:NuGetAudit=false \
    -p:GenerateDocumentationFile=false -p:DebugType=none -p:ArtifactsPath="$tree" --use-current-runtime \
    --self-contained)
  path=$tree/bin/${1##*/}/release/${1##*/}.dll
}

# prepare ITEM
# Sets $path to the result.
prepare() {
  local project
  [[ $1 != released-* ]] || cached "graft-${1#released-*-}" extract_release "${1#released-*-}"
  case $1 in
    archive | deb | image | sbom | tool | wheel) path=$(./package "$1" | tail -n 1) ;;
    image-arm64) path=$(./package image linux-arm64 | tail -n 1) ;;
    nuget)
      path=$(./package nuget | tail -n 1)
      # The package cache of NuGetPackageTests would keep the files of the previous build.
      rm -rf artifacts/downloads/nuget-cache/graft*
      ;;
    aot)
      # Trimming and AOT warnings are errors here. ./test has already built the libraries.
      dotnet publish tools/Graft.AotProcess --output artifacts/aot --no-dependencies \
        --runtime "$(dotnet msbuild tools/Graft.AotProcess -getProperty:NETCoreSdkPortableRuntimeIdentifier)" \
        -p:BuildProjectReferences=false -p:PublishAot=true -p:Optimize=false -p:NativeDebugSymbols=false \
        -p:RunAnalyzers=false
      path=$root/artifacts/aot
      ;;
    libraries)
      # ./test has already built the provider.
      dotnet build tools/Graft.Libraries --configuration Release --no-dependencies "${without_checks[@]}"
      path=$root/artifacts/bin/Graft.Libraries/release/Graft.Libraries.dll
      ;;
    # Releases up to 0.6.0 have no product folders.
    released-cli-*) build_released "$(cd "$path" && find src -maxdepth 2 -name Graft.Cli)" ;;
    released-node-*) build_released tools/Graft.NodeProcess ;;
    released-deb-*) path=$("$path/package" deb | tail -n 1) ;;
    *Js)
      check_node
      project=$root/tests/Graft.EndToEnd.Tests/$1
      cached "$1-$(git hash-object "$project/package-lock.json")" install_npm "$project"
      ;;
    # The oldest and newest versions of Python, SQLAlchemy and Django that the driver is tested with.
    python)
      cached python-3.10-sqlalchemy-2.0.50-django-5.2.9-ruff-0.16.9-mypy-1.20.0 install_conda python=3.10 pip \
        pytest=9.0.3 sqlalchemy=2.0.50 alembic=1.18.4 django=5.2.9 ruff=0.16.9 mypy=1.20.0
      ;;
    python-latest)
      cached python-3.13-sqlalchemy-2.1.4-django-6.0.3 install_conda python=3.13 pytest=9.0.3 sqlalchemy=2.1.4 \
        django=6.0.3
      ;;
    cpython-tests)
      install_debian python3.11
      cached "$1" unpack_cpython_tests
      ;;
    sqlx)
      # With the drivers that its tests import. Debian's go-sqlite3 uses the system's SQLite.
      install_debian libsqlite3-dev
      cached "$1" unpack_debian golang-github-{jmoiron-sqlx,mattn-go-sqlite3,lib-pq,go-sql-driver-mysql}-dev
      ;;
    pq) cached "$1" unpack_debian golang-github-lib-pq-dev ;;
    helm) cached helm-4.2.0 install_conda kubernetes-helm=4.2.0 ;;
    seaweedfs) cached seaweedfs-4.18 install_conda seaweedfs=4.18 ;;
    # Debian 12 has promtool in the prometheus package, and later releases package it separately. conda-forge lacks it.
    promtool) cached "$1" unpack_debian '?or(?exact-name(promtool),?exact-name(prometheus))' ;;
    mediawiki)
      install_debian php-cli php-sqlite3 php-intl php-mbstring php-xml
      cached "$1" unpack_debian mediawiki mediawiki-classes
      ;;
    spatialite)
      # Also SQLite's shell and headers, to compare results and to compile an extension.
      install_debian libsqlite3-mod-spatialite libsqlite3-dev sqlite3
      path=/usr/lib/x86_64-linux-gnu/mod_spatialite.so
      ;;
    gitea) cached "$1" install_conda gitea ;;
    wagtail) cached "$1" create_wagtail_site ;;
    identity) cached "$1" create_identity_site ;;
    *)
      echo "There is no item '$1'. The function 'prepare' in eng/prepare.sh lists the items." >&2
      exit 2
      ;;
  esac
}

mkdir -p artifacts/prepared
for item in "$@"; do
  rm -f "artifacts/prepared/$item"
  case $item in
    archive | deb | image* | sbom | tool | nuget | released-deb-* | promtool | mediawiki | spatialite | \
      gitea | wagtail | identity | python* | cpython-tests | sqlx | wheel)
      # On other platforms, the tests that need these are skipped.
      [[ $(uname -sm) == "Linux x86_64" ]] || continue
      ;;
  esac
  echo "Preparing $item (after $SECONDS s)"
  prepare "$item"
  echo "$path" >"artifacts/prepared/$item"
done
