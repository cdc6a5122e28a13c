# shellcheck shell=bash
# Selects and builds the projects of ./test, which runs in the repository's root and sets $logs.
# shellcheck disable=SC2154

readonly cli_output=artifacts/bin/Graft.Cli/release precompiled=artifacts/precompiled

# folder_of PROJECT
# Prints the folder of a test project, or fails if there is none. Tests that span products are directly in tests.
folder_of() {
  local folder
  for folder in tests/"$1" tests/*/"$1"; do
    if [[ -f $folder/$1.csproj ]]; then
      echo "$folder"
      return
    fi
  done
  return 1
}

# project_named NAME
# Accepts Storage, Graft.Storage, Graft.Storage.Tests, and the folder or project file of the tests or the source.
project_named() {
  local name=${1%/} candidate
  name=${name##*/}
  name=${name%.csproj}
  for candidate in "$name" "$name.Tests" "Graft.$name" "Graft.$name.Tests"; do
    if folder_of "$candidate" >/dev/null; then
      echo "$candidate"
      return
    fi
  done
  echo "There is no test project '$1'. Choose from: $(projects_of_tier all)" >&2
  exit 2
}

# projects_of_tier TIER
# The console's tests need a browser, so the default tier leaves them out.
projects_of_tier() {
  local names=" " file name
  for file in tests/*/*.csproj tests/*/*/*.Tests.csproj; do
    name=${file##*/}
    names+="${name%.csproj} "
  done
  [[ $1 != default ]] || names=${names/ Graft.Console.Tests / }
  echo "${names# }"
}

# projects_matching OPTION...
# The projects whose sources can contain a match for --filter-class or --filter-method. Other filters select all.
projects_matching() {
  local argument option="" name patterns=()
  for argument in "$@"; do
    if [[ $argument == -* ]]; then
      option=${argument%%[=:]*}
      [[ $argument != "$option" ]] || continue
      argument=${argument:${#option}+1}
    fi

    name=${argument##*[.+]}
    name=${name//\*/[A-Za-z0-9_.]*}
    case $option in
      --filter-class) patterns+=(-e "(class|namespace) $name([^A-Za-z0-9_]|\$)") ;;
      --filter-method) patterns+=(-e "(class|namespace|void|Task) $name([^A-Za-z0-9_]|\$)") ;;
    esac
  done

  for name in $(projects_of_tier all); do
    if ((${#patterns[@]} == 0)) || grep -r -q -i -E --include='*.cs' "${patterns[@]}" "$(folder_of "$name")"; then
      printf '%s ' "$name"
    fi
  done
}

# write_solution PROJECT...
# Writes a solution with these test projects, and prints its path.
write_solution() {
  local name
  {
    echo "<Solution>"
    for name in "$@"; do
      echo "  <Project Path=\"../../../$(folder_of "$name")/$name.csproj\" />"
    done
    echo "</Solution>"
  } >"$logs/tests.slnx"
  echo "$logs/tests.slnx"
}

# Installs the programs that ./test --all needs, with apt-get. That requires root; otherwise it prints the command.
install_tools() {
  local missing=() each
  # Debian's Node.js is too old, so this doesn't install it.
  check_node || echo "The tests that need Node.js will fail."
  for each in strace shellcheck zsh chromium python3 curl openssl gcc make go:golang-go \
    pgrep:procps script:bsdutils systemd-analyze:systemd; do
    command -v "${each%:*}" >/dev/null || missing+=("${each#*:}")
  done
  if ((${#missing[@]} == 0)); then
    # eng/prepare.sh downloads packages, which needs a current index.
    ((EUID != 0)) || apt-get update -qq </dev/null >"$logs/apt.log" 2>&1 || true
    return 0
  fi

  if ((EUID != 0)) || ! command -v apt-get >/dev/null; then
    echo "Some tests will fail without these Debian packages: sudo apt-get install ${missing[*]}"
    return 0
  fi

  echo "Installing with apt-get: ${missing[*]}"
  export DEBIAN_FRONTEND=noninteractive
  if ! { apt-get update -qq && apt-get install -y -qq --no-install-recommends "${missing[@]}"; } \
    </dev/null >"$logs/apt.log" 2>&1; then
    tail -n 5 "$logs/apt.log"
    echo "The installation failed, so the tests that need these packages will fail."
  fi
}

# Succeeds if the graft command hasn't been rebuilt since it was precompiled.
is_precompiled() {
  [[ -f $precompiled/.made && -z $(find $cli_output -maxdepth 1 -type f -newer $precompiled/.made -print -quit) ]]
}

# Compiles the assemblies of the graft command ahead of time (ReadyToRun), which include most of the libraries. The
# tests start more than a thousand processes, and JIT compilation dominates their startup time.
precompile() {
  local crossgen name
  rm -rf $precompiled
  crossgen=$(dotnet msbuild eng/precompile.proj -restore -t:WriteOptions -getProperty:Crossgen -p:NuGetAudit=false \
    -nodeReuse:false) || return

  # Largest first, several at a time: one compiler process can't keep two cores busy.
  # shellcheck disable=SC2012
  ls -S $cli_output | while read -r name; do
    case $name in
      # Few tests use these.
      AWSSDK.* | Azure.* | Microsoft.Identity* | System.ClientModel.*) ;;
      Google.* | Grpc.* | OpenTelemetry* | System.Numerics.* | YamlDotNet.* | Yarp.*) ;;
      *.dll) echo "$name" ;;
    esac
  done | xargs -P "$(core_count)" -I {} \
    "$crossgen" "$cli_output/{}" "-o:$precompiled/{}" "@$precompiled/options.rsp" >/dev/null || return
  touch $precompiled/.made
}

# Gives each built program a folder "precompiled" beside its "release": hard links to the same files, but to the
# precompiled version of an assembly where one exists. A test starts other programs from the folder with the same name
# as its own.
link_precompiled() {
  local built assembly original replacements
  for built in artifacts/bin/*/release; do
    compgen -G "$built/*.runtimeconfig.json" >/dev/null || continue
    rm -rf "${built%/*}/precompiled"
    cp -R -l "$built" "${built%/*}/precompiled" || return

    # MSBuild's copies keep their timestamp, so another timestamp means another version.
    replacements=()
    for assembly in "$precompiled"/*.dll; do
      original=$cli_output/${assembly##*/}
      if [[ ! $original -nt $built/${assembly##*/} && ! $original -ot $built/${assembly##*/} ]]; then
        replacements+=("$assembly")
      fi
    done
    ((${#replacements[@]} == 0)) || ln -f "${replacements[@]}" "${built%/*}/precompiled" || return
  done
}

# Prints a new directory in memory, or nothing if the user has set TMPDIR or /dev/shm is unsuitable. Containers often
# limit /dev/shm to 64 MB and mount it with noexec, for which the -x test fails.
make_memory_directory() {
  local directory available
  [[ -z ${TMPDIR:-} && -d /dev/shm ]] || return 0
  available=$(df -P -k /dev/shm | { read -r _ && read -r _ _ _ kilobytes _ && echo "$kilobytes"; }) || return 0
  ((available >= 4 * 1024 * 1024)) || return 0
  directory=$(mktemp -d /dev/shm/graft.XXXXXX 2>/dev/null) || return 0
  if touch "$directory/probe" && chmod +x "$directory/probe" && [[ -x $directory/probe ]]; then
    echo "$directory"
  else
    rm -rf "$directory"
  fi
}

# items_needed_by PROJECT LIST
# The items of eng/prepare.sh for a list of a project's tests. xUnit doesn't list traits, so this reads the sources.
items_needed_by() {
  local name item
  find "$(folder_of "$1")" -name '*Tests.cs' -exec awk -F '"' '
    /^ *\[Trait\("Needs", / { items[count++] = $4 }
    count && /^ *public / {
      name = $0
      sub(/ *[(:].*/, "", name)
      sub(/.* /, "", name)
      while (count) print name, items[--count]
    }' {} + | while read -r name item; do
    ! grep -q -w -F "$name" "$2" || echo "$item"
  done | sort -u
}
