# shellcheck shell=bash
# Sourced by the scripts of ./test --platforms.

# shellcheck source=eng/common.sh
source "${BASH_SOURCE[0]%/*}/../common.sh"

# Everything that setup.sh downloads, about 3 GB.
readonly emulation=${GRAFT_PLATFORMS:-$root/artifacts/platforms}

# exec_wine ARGUMENT...
# Wine 10 needs the C library of Debian 13, so it runs in a chroot, which contains the repository and /tmp. The mounts
# are private, and end with the last process that uses them.
exec_wine() {
  export WINEPREFIX=$emulation/wine WINEDEBUG=-all WINEDLLOVERRIDES=mshtml= LANG=C.UTF-8 XDG_RUNTIME_DIR=/tmp
  unset TMPDIR
  # shellcheck disable=SC2016 # The inner shell expands the variables.
  exec unshare --mount --propagation private sh -ec '
    for shared in /dev /dev/pts /proc /sys /tmp "$1" "$2"; do
      mkdir -p "$1/debian$shared"
      mount --bind "$shared" "$1/debian$shared"
    done
    debian=$1/debian
    shift 2
    exec chroot "$debian" env --chdir "$PWD" /usr/lib/wine/wine64 "$@"' sh "$emulation" "$root" "$@"
}
