#!/usr/bin/env bash
# Crashes the leader of ./graft demo, and then takes a screenshot of another node's console: docs/console.png. Requires
# Chromium. GRAFT_CHROMIUM sets the executable.
set -euo pipefail

# shellcheck source=eng/common.sh
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"

picture=$root/docs/console.png

# The page's virtual time runs ahead of the event stream. After three virtual seconds, the page would mark the data as
# stale.
shoot() {
  "${GRAFT_CHROMIUM:-chromium}" --headless --no-sandbox --hide-scrollbars --window-size=1280,940 \
    --virtual-time-budget=1500 --screenshot="$picture" "http://$1/ui/" >/dev/null 2>&1
}

coproc demo { cd "$root" && ./graft demo 2>/dev/null; }
# Subshells don't inherit a coprocess's file descriptors, but they do inherit these copies.
exec 3<&"${demo[0]}" 4>&"${demo[1]}"
follower=
while IFS= read -r -u 3 line; do
  [[ ! $line =~ ([0-9.]+:[0-9]+)\ +follower ]] || follower=${BASH_REMATCH[1]}
  if [[ $line == *"q to quit"* ]]; then
    { sleep 2; printf w; sleep 20; printf k; sleep 2; shoot "$follower"; printf q; } >&4 &
  fi
done
echo "$picture"
