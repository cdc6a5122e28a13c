#!/usr/bin/env bash
# Runs a program from `dotnet build` on the .NET runtime of another platform, after setup.sh:
#   eng/platforms/run.sh win-x64|linux-musl-x64|linux-arm64 PROGRAM.dll [ARGUMENT]...
set -euo pipefail

# shellcheck source=eng/platforms/common.sh
source "${BASH_SOURCE[0]%/*}/common.sh"

platform=$1
assembly=$(readlink -f "$2")
launcher=${assembly%.dll}.$platform.exe
shift 2

# The SDK makes a launcher in the same way: it replaces a placeholder, the SHA-256 of "foobar", with the assembly's name
# (HostWriter.cs in dotnet/runtime).
if [[ ! $launcher -nt $emulation/.complete ]]; then
  python3 -c '
import hashlib, sys
placeholder = hashlib.sha256(b"foobar").hexdigest().encode()
name = sys.argv[1].encode().ljust(len(placeholder), b"\0")
sys.stdout.buffer.write(sys.stdin.buffer.read().replace(placeholder, name))
' "${assembly##*/}" <"$emulation/$platform/apphost" >"$launcher.$$"
  chmod +x "$launcher.$$"
  mv "$launcher.$$" "$launcher"
fi

export DOTNET_ROOT=$emulation/$platform
case $platform in
  win-x64)
    DOTNET_ROOT=Z:${DOTNET_ROOT//\//\\}
    exec_wine "$launcher" "$@"
    ;;
  linux-musl-x64)
    # The launcher looks for its assembly beside the running executable, which is musl's loader.
    loader=${assembly%/*}/ld-musl
    [[ -x $loader ]] || cp "$emulation/debian/usr/lib/x86_64-linux-musl/libc.so" "$loader"
    exec "$loader" --library-path "$emulation/musl" "$launcher" "$@"
    ;;
  linux-arm64)
    # QEMU doesn't notice when the JIT compiler changes code through a second mapping.
    export DOTNET_EnableWriteXorExecute=0
    exec "$emulation/debian/usr/bin/qemu-aarch64" -cpu neoverse-n1 -L "$emulation/arm64" "$launcher" "$@"
    ;;
esac
