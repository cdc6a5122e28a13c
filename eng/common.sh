# shellcheck shell=bash
# Sourced by the commands at the repository's root.

# Resolves symbolic links, because a build through another path to the same clone would recompile everything.
root=$(cd "${BASH_SOURCE[0]%/*}/.." && pwd -P)
readonly root

# The options for publishing an executable that runs on this machine.
readonly for_this_machine=(--use-current-runtime --self-contained false -p:PublishReadyToRun=true)

# Skips the checks that don't affect the compiler's output: the analyzers and the flow analysis of nullable references.
# ./test --all runs them.
readonly without_checks=(-p:RunAnalyzers=false -p:Nullable=annotations)

export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_UI_LANGUAGE=en

# Exits unless an SDK is installed that global.json accepts.
require_sdk() {
  local wanted pattern='"version": *"([^"]*)"'
  [[ $(<"$root/global.json") =~ $pattern ]] && wanted=${BASH_REMATCH[1]}

  if ! command -v dotnet >/dev/null; then
    echo "Graft needs the .NET SDK $wanted or a later feature band of it, but there is no 'dotnet' on the PATH." >&2
    echo "Get it from https://dotnet.microsoft.com/download and try again." >&2
    exit 3
  fi

  # Outside the repository, `dotnet --version` would ignore global.json.
  if ! (cd "$root" && dotnet --version >/dev/null 2>&1); then
    echo "Graft needs the .NET SDK $wanted or a later feature band of it. Installed:" >&2
    (cd / && dotnet --list-sdks | sed 's/^/  /') >&2
    echo "Get it from https://dotnet.microsoft.com/download and try again." >&2
    exit 3
  fi
}

# Fails with an explanation unless Node.js 26 or later and npm are on the PATH. npm only warns about "engines".
check_node() {
  local wanted=26 found
  found=$(node --version 2>/dev/null) || found=none
  if [[ ! $found =~ ^v([0-9]+) ]] || ((BASH_REMATCH[1] < wanted)); then
    echo "Node.js $wanted or later must be on the PATH (found: $found). Get it from https://nodejs.org." >&2
    return 3
  fi

  if ! command -v npm >/dev/null; then
    echo "npm must be on the PATH. It comes with Node.js from https://nodejs.org." >&2
    return 3
  fi
}

# end_compiler NAME
# Stops the compiler server of a build with -p:SharedCompilationId=NAME, which would otherwise idle for ten minutes.
end_compiler() {
  local version folder
  version=$(dotnet --version)
  folder=$(dotnet --list-sdks | sed -n "s/^$version \[\(.*\)\]$/\1/p")
  dotnet "$folder/$version/Roslyn/bincore/VBCSCompiler.dll" "-pipename:$1" -shutdown >/dev/null 2>&1 || true
}

# run_built PROJECT [-p:NAME=VALUE]... [ARGUMENT]...
# Builds an executable project in Release and execs it. The build is silent unless it fails, and receives any leading
# -p: arguments. The working directory is unchanged, so that relative paths in the arguments still work.
run_built() {
  local project=$1 name
  name=$(basename "$project")
  shift

  local properties=()
  while [[ ${1:-} == -p:* ]]; do
    properties+=("$1")
    shift
  done

  require_sdk
  # In bash 3.2, which macOS has, expanding an empty array is an error under set -u.
  build_quietly build "$project" --configuration Release ${properties[@]+"${properties[@]}"}
  exec dotnet "$root/artifacts/bin/$name/release/$name.dll" "$@"
}

# run_published PROJECT [ARGUMENT]...
# Publishes a precompiled executable if a source has changed, and execs it. The up-to-date check uses only file
# timestamps. The working directory is unchanged.
run_published() {
  local name=${1##*/}
  local published="$root/artifacts/published/$name"
  publish_if_stale "$1" "$published" "${for_this_machine[@]}"
  shift

  GRAFT_NAME=$0 exec dotnet "$published/$name.dll" "$@"
}

# publish_if_stale PROJECT DIRECTORY [OPTION]...
publish_if_stale() {
  if is_current "$2/.built" "${1%%/*}"; then
    return
  fi

  # If two commands start at the same time, as in a tutorial's terminals, one builds and the other waits.
  mkdir -p "${2%/*}"
  (
    if command -v flock >/dev/null; then
      flock 9
    elif command -v perl >/dev/null; then
      # macOS has no flock command. The lock belongs to the open file, so it outlasts perl.
      perl -e 'flock(STDIN, 2)' <&9
    fi
    # Build servers outlive the build, and would hold the lock until they exit if they inherited its descriptor.
    is_current "$2/.built" "${1%%/*}" || publish "$@" 9>&-
  ) 9>"${build_tree:-$2-build}.lock" || exit $?
}

# is_current FILE FOLDER
# Succeeds if no build input, including the project's folder, is newer than FILE. Deleting a source file updates the
# timestamp of its folder.
is_current() {
  [[ -f $1 ]] || return 1
  [[ -z $(find "$root/src" "$root/$2" "$root/docs" "$root/eng" "$root"/Directory.*.{props,targets} "$root/global.json" -newer "$1" -print -quit 2>/dev/null) ]]
}

# publish PROJECT DIRECTORY [OPTION]...
# Replaces the published program, which may be running. The build has its own tree ($build_tree, or one per
# directory), because alternating between builds with and without analyzers in one tree recompiles everything.
publish() {
  local project=$1 published=$2
  shift 2
  require_sdk
  if [[ $* == *PublishReadyToRun=false* ]]; then
    echo "Building $(basename "$project"), which takes about a minute the first time" >&2
  else
    echo "Building and precompiling $(basename "$project"), which takes two to three minutes the first time" >&2
  fi
  rm -rf "$published.new"
  mkdir -p "$published.new"
  touch "$published.new/.built"
  shows_progress=true build_quietly publish "$project" --configuration Release "$@" \
    "${without_checks[@]}" -p:GenerateDocumentationFile=false -p:NuGetAudit=false -p:DebugType=none \
    -p:ArtifactsPath="${build_tree:-$published-build}" --output "$published.new"
  rm -rf "$published"
  mv "$published.new" "$published"
}

# build_quietly COMMAND PROJECT [OPTION]...
# Prints dotnet's output only if the build fails, and then exits. With shows_progress=true it lists finished projects.
build_quietly() {
  local log
  log=$(mktemp)
  # From the root, because global.json is looked up from the working directory. Profile-guided optimization only
  # slows down a compiler that runs for less than a minute.
  if ! (cd "$root" && DOTNET_TieredPGO=0 dotnet "$@" --verbosity minimal --tl:off </dev/null 2>&1 |
    record_build "$log"); then
    cat "$log" >&2
    rm -f "$log"
    echo "$(basename "$2") failed to build." >&2
    exit 3
  fi
  rm -f "$log"
}

# record_build LOG
# Copies a build's warnings and errors from standard input to a file, and prints its progress if asked to.
record_build() {
  local line compiled='^ +([A-Za-z.]+) -> .*\.dll$'
  while IFS= read -r line; do
    if [[ $line =~ $compiled ]]; then
      ! ${shows_progress:-false} || printf '  %3d s  compiled %s\n' "$SECONDS" "${BASH_REMATCH[1]}" >&2
    elif [[ $line != "  Restored "* ]]; then
      printf '%s\n' "$line" >>"$1"
    fi
  done
}
