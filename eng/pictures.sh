#!/usr/bin/env bash
# Runs commands in a terminal against a live cluster, and renders their output as SVG files in docs/pictures. To render
# only some, name them: eng/pictures.sh status doctor. Requires tmux and the ports 8080 to 8082.
set -euo pipefail

# shellcheck source=eng/common.sh
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"

command -v tmux >/dev/null || { echo "This script requires tmux." >&2; exit 1; }
# Without a terminal, ./graft waits for the precompiled build.
"$root/graft" --version 2>&1 >/dev/null | cat >&2

place=$(mktemp -d)
nodes=()
terminals=0
trap 'in_terminal kill-server 2>/dev/null || true; kill "${nodes[@]}" 2>/dev/null || true; wait; rm -rf "$place"' EXIT

mkdir "$place/bin"
printf '#!/bin/sh\nexec dotnet "%s" "$@"\n' "$root/artifacts/published/Graft.Cli/Graft.Cli.dll" >"$place/bin/graft"
chmod +x "$place/bin/graft"
PATH=$place/bin:$PATH
cd "$place"

# start N: starts a node in the background, and waits until it is ready.
start() {
  : >"n$1.txt"
  graft start "127.0.0.1:808$(($1 - 1))" -c 127.0.0.1:8080 --name "n$1" >"n$1.txt" 2>&1 &
  nodes[$1]=$!
  until grep -q '^ready' "n$1.txt"; do
    kill -0 "${nodes[$1]}" || { cat "n$1.txt" >&2; exit 1; }
    sleep 0.1
  done
}

# Each terminal has its own tmux server, because the previous server may still be shutting down.
in_terminal() { tmux -S "$place/tmux$terminals" "$@"; }

open() {
  terminals=$((terminals + 1))
  in_terminal -f /dev/null new-session -d -x 104 -y 48 "env PS1='\$ ' HISTFILE= GRAFT_HISTORY=off TERM=screen-256color bash --norc --noprofile"
  in_terminal set -g status off
  prompted '$'
}

# Waits until the last line is exactly this text.
prompted() {
  until [[ $(in_terminal capture-pane -p | sed '/^ *$/d' | tail -n 1 | sed 's/ *$//') == "$1" ]]; do sleep 0.1; done
}

# tmux would interpret a trailing semicolon as a command separator.
type_in() {
  in_terminal send-keys -l "${1/%;/\\;}"
  in_terminal send-keys Enter
}

# draw NAME TITLE: renders the terminal's contents in color, without the final prompt.
draw() {
  in_terminal capture-pane -e -p | awk -v title="$2" '
    function escape(text) { gsub(/&/, "\\&amp;", text); gsub(/</, "\\&lt;", text); gsub(/>/, "\\&gt;", text); return text }
    # Splits the rest of a line into spans of one style each.
    function painted(text,   out, code) {
      out = ""
      while (match(text, /\033\[[0-9;]*m/)) {
        out = out piece(substr(text, 1, RSTART - 1))
        code = substr(text, RSTART + 2, RLENGTH - 3)
        text = substr(text, RSTART + RLENGTH)
        look(code)
      }
      return out piece(text)
    }
    function piece(text) {
      if (text == "") return ""
      wide += length(text)
      return style == "" ? escape(text) : "<tspan class=\"" substr(style, 2) "\">" escape(text) "</tspan>"
    }
    function look(codes,   each, i, n) {
      n = split(codes == "" ? "0" : codes, each, ";")
      for (i = 1; i <= n; i++) {
        if (each[i] == 0) style = ""
        else if (each[i] == 1) style = style " bold"
        else if (each[i] == 2) style = style " dim"
        else if (each[i] in colour) style = style " " colour[each[i]]
        else if (each[i] == 39) gsub(/ (red|green|yellow|blue|cyan)/, "", style)
      }
    }
    BEGIN { colour[31] = colour[91] = "red"; colour[32] = colour[92] = "green"; colour[33] = colour[93] = "yellow"; colour[34] = colour[94] = "blue"; colour[36] = colour[96] = "cyan" }
    { sub(/ +$/, ""); wide = 0; line[NR] = painted($0); if (wide > widest) widest = wide; if (wide > 0 && $0 != "$") last = NR }
    END {
      width = int(widest * 7.83) + 34
      height = last * 18 + 26
      printf "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"%d\" height=\"%d\" viewBox=\"0 0 %d %d\" xml:space=\"preserve\" font-family=\"ui-monospace, Menlo, Consolas, &quot;DejaVu Sans Mono&quot;, monospace\" font-size=\"13\">\n", width, height, width, height
      print "<title>" escape(title) "</title>"
      print "<style>text { fill: #d6deeb; white-space: pre } .typed { fill: #7fdbca } .bold { font-weight: bold } .dim { opacity: .65 } .red { fill: #ef6b73 } .green { fill: #8bd49c } .yellow { fill: #ffcb6b } .blue { fill: #82aaff } .cyan { fill: #7fdbca }</style>"
      printf "<rect width=\"%d\" height=\"%d\" rx=\"8\" fill=\"#0f1c2e\"/>\n", width, height
      for (i = 1; i <= last; i++)
        if (line[i] != "")
          printf "<text%s x=\"16\" y=\"%d\">%s</text>\n", line[i] ~ /^\$ / ? " class=\"typed\"" : "", 10 + i * 18, line[i]
      print "</svg>"
    }' >"$root/docs/pictures/$1.svg"
  echo "docs/pictures/$1.svg"
}

# shot NAME TITLE COMMAND: renders a command that exits without input.
shot() {
  wanted "$1" || return 0
  open
  type_in "$3"
  prompted '$'
  draw "$1" "$2"
  in_terminal kill-server
}

names=" $* "
wanted() { [[ $names == "  " || $names == *" $1 "* ]]; }

for i in 1 2 3; do start "$i"; done
graft command -q "
  CREATE TABLE users(id INTEGER PRIMARY KEY, name TEXT);
  CREATE TABLE orders(id INTEGER PRIMARY KEY, user_id INTEGER REFERENCES users, total REAL);
  INSERT INTO users(name) VALUES ('turing'), ('ritchie'), ('lovelace'), ('hopper');
  WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000)
    INSERT INTO orders(user_id, total) SELECT 1 + abs(random()) % 4, abs(random()) % 10000 / 100.0 FROM n"

shot status "graft status for a healthy three-node cluster" "graft status"
shot member-plan "graft member remove, as a dry run: fault tolerance before and after the change" "graft member remove n3 --dry-run"
# A server that has just started is still JIT-compiling.
if wanted bench; then
  graft bench --clients 32 --duration 20s >/dev/null 2>&1
fi
shot bench "graft bench: throughput, outcomes and latency of writes" "graft bench --clients 32 --duration 10s"

if wanted sql; then
  open
  type_in "graft sql"
  until in_terminal capture-pane -p | grep -q '> *$'; do sleep 0.1; done
  type_in "SELECT u.name, count(*) AS orders"
  type_in "  FROM users u JOIN orders o ON o.user_id = u.id"
  type_in " GROUP BY u.id ORDER BY 2 DESC;"
  sleep 1
  type_in ".nodes"
  sleep 1
  type_in "DELETE FROM users;"
  sleep 1
  in_terminal send-keys n
  sleep 1
  draw sql "graft sql: a shell for the whole cluster"
  in_terminal kill-server
fi

if wanted status-watch; then
  open
  graft bench --rate 40 --duration 30s >/dev/null 2>&1 &
  type_in "graft status --watch"
  sleep 25
  draw status-watch "graft status --watch"
  in_terminal kill-server
  wait $!
fi

# Disowned, so that the shell doesn't report the kill.
lose() {
  disown "${nodes[$1]}"
  kill -9 "${nodes[$1]}"
  sleep 2
}

if wanted doctor || wanted status-no-quorum; then
  lose 3
  shot doctor "graft doctor while one of three nodes is down: the checks, their results and the remedies" "graft doctor"
fi

if wanted status-no-quorum; then
  lose 1
  shot status-no-quorum "graft status while two of three nodes are down: no quorum, and the next step" "graft status -c 127.0.0.1:8081"
fi
