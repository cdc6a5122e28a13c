#!/usr/bin/env bash
# Unpacks Wine, QEMU, musl and a .NET runtime for each platform, unless that has been done. Installs no packages.
set -euo pipefail

# shellcheck source=eng/platforms/common.sh
source "${BASH_SOURCE[0]%/*}/common.sh"

readonly platforms=(win-x64 linux-musl-x64 linux-arm64)
readonly sources=/etc/apt/sources.list.d/debian.sources

# unpack DIRECTORY SUITE ARCHITECTURE PACKAGE...
# Extracts Debian packages with their dependencies. Uses the machine's mirror, but not its package database.
unpack() {
  local state=$emulation/apt package
  mkdir -p "$state"/{lists,archives}/partial "$state/sources" "$1"
  touch "$state/status"
  sed -e "s/^Suites:.*/Suites: $2/" -e '/^$/q' $sources >"$state/sources/debian.sources"
  local apt=(
    apt-get -qq -o "Dir::State=$state" -o "Dir::State::status=$state/status" -o "Dir::Cache=$state"
    -o Dir::Etc::sourcelist=/dev/null -o "Dir::Etc::sourceparts=$state/sources" -o APT::Sandbox::User=root
    -o "APT::Architecture=$3" -o "APT::Architectures=$3"
  )
  "${apt[@]}" update
  "${apt[@]}" install --download-only --no-install-recommends "${@:4}"
  for package in "$state"/archives/*.deb; do
    dpkg-deb --extract "$package" "$1"
  done

  # Wine's installation script creates zlib1.dll.
  if package=$(compgen -G "$state/archives/libwine_*.deb"); then
    dpkg-deb --info "$package" postinst | chroot "$1" sh -s configure
  fi
  rm -rf "$state"
}

# Arranges the runtime packs from NuGet like an installation of .NET, with the platform's launcher beside it.
install_runtimes() {
  local project=$root/eng/platforms/runtimes.proj version cache platform framework target
  version=$(dotnet msbuild "$project" -t:Restore -getProperty:BundledNETCoreAppPackageVersion -nodeReuse:false)
  cache=$(dotnet nuget locals global-packages --list)
  cache=${cache#global-packages: }
  for platform in "${platforms[@]}"; do
    mkdir -p "$emulation/$platform/host/fxr/$version"
    for framework in NETCore AspNetCore; do
      target=$emulation/$platform/shared/Microsoft.$framework.App/$version
      mkdir -p "$target"
      find "$cache/microsoft.${framework,,}.app.runtime.$platform/$version/runtimes" -type f -exec cp -t "$target" {} +
    done
    cp "$emulation/$platform"/shared/*/*/*hostfxr.* "$emulation/$platform/host/fxr/$version"
    cp "$cache/microsoft.netcore.app.host.$platform/$version/runtimes/$platform"/native/apphost* \
      "$emulation/$platform/apphost"
  done
}

# Debian has no C++ library or OpenSSL for musl, so the builds for glibc are used. The shim has the name of glibc's
# loader, because libstdc++ depends on that.
prepare_musl() {
  mkdir -p "$emulation/musl"
  gcc -shared -fPIC -fno-builtin -nostdlib -o "$emulation/musl/ld-linux-x86-64.so.2" eng/platforms/glibc-shim.c
  cp -L /usr/lib/x86_64-linux-gnu/{libstdc++.so.6,libgcc_s.so.1,libssl.so.3,libcrypto.so.3} "$emulation/musl"
}

cd "$root"
if [[ $EUID != 0 || $(uname -m) != x86_64 || ! -f $sources ]] || ! hash gcc python3 2>/dev/null; then
  echo "./test --platforms requires Debian 12 on x64, root, gcc and python3." >&2
  exit 3
fi

wanted=$(cat eng/platforms/{setup.sh,glibc-shim.c,runtimes.proj} <(dotnet --version) | sha256sum)
[[ $(cat "$emulation/.complete" 2>/dev/null) != "$wanted" ]] || exit 0

echo "Downloading Wine, QEMU, musl and .NET runtimes into $emulation (3 GB)"
for part in .complete apt debian arm64 musl wine "${platforms[@]}"; do
  rm -rf "${emulation:?}/$part"
done
unpack "$emulation/debian" trixie amd64 wine wine64 qemu-user musl base-files dash coreutils tzdata libc-bin
unpack "$emulation/arm64" bookworm arm64 libc6 libstdc++6 libssl3 zlib1g
echo "127.0.0.1 localhost" >"$emulation/debian/etc/hosts"
install_runtimes
prepare_musl
(exec_wine wineboot --init)
echo "$wanted" >"$emulation/.complete"
