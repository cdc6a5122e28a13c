#!/usr/bin/env bash
# Records the files that a released build writes, so that tests can prove that later versions still read them.
#
#   eng/release-fixtures.sh CHECKOUT OUTPUT_DIRECTORY
#
# CHECKOUT contains the unmodified sources of the release. tests/Releases/README.md describes the output. The script
# requires Linux on x64, curl, python3, cc, SQLite's headers, and two free ports from PORT on.
set -euo pipefail

checkout=$(readlink -f "${1:?the checkout of the release}")
graft=$checkout/graft
output=$(readlink -m "${2:?the output directory}")
port=${PORT:-24810}
work=$(mktemp -d)
node=
trap '[ -z "$node" ] || kill -KILL "$node"; rm -rf "$work"' EXIT
mkdir -p "$output"
"$graft" --version
dotnet build "$checkout/examples/Counter" --verbosity quiet -p:RunAnalyzers=false --artifacts-path "$work/build" \
  --output "$work/counter"
export HOME=$work GRAFT_CONFIG=none GRAFT_NO_INPUT=1 GRAFT_TIMEOUT=60s

wait_until() {
  for _ in $(seq 120); do
    "$@" >/dev/null 2>&1 && return
    sleep 0.5
  done
  echo "Timed out waiting for: $*" >&2
  cat "$work"/*.log >&2
  exit 1
}

stop_node() {
  kill "-$1" "$node"
  wait "$node" || true
  node=
}

# pack NAME DIRECTORY. Omits sockets, empty spare log segments, and the node's copy of the SQLite library.
pack() {
  python3 - "$output/$1.zip" "$2" <<'PYTHON'
import pathlib, sys, zipfile
root = pathlib.Path(sys.argv[2])
with zipfile.ZipFile(sys.argv[1], "w", zipfile.ZIP_DEFLATED, compresslevel=9, strict_timestamps=False) as packed:
    for path in sorted(root.rglob("*")):
        if (path.is_file() or path.is_dir()) and not (path.match("spare-*") or path.match("*.library")):
            packed.write(path, path.relative_to(root))
PYTHON
}

address=127.0.0.1:$port
admin() { "$graft" "$@" -c "$address" --secret-file server/secret; }
as_root() { "$graft" "$@" -c "$address" --token-file server/root.token; }
post() { curl -sSf -X POST -H "Authorization: Bearer $(cat server/root.token)" "http://$address$1" "${@:2}"; }
is_archived() { "$graft" archive find archive Niklaus | grep -q "INSERT INTO"; }
has_base() { find archive -path '*/base/*' -type f | grep -q .; }
start_node() {
  "$graft" start "$address" --bootstrap --data server/data --secret-file server/secret --webhook-host 127.0.0.1 "$@" \
    >>"$work/start.log" 2>&1 &
  node=$!
  wait_until curl -sf "http://$address/readyz"
}

# The webhook is paused before its table changes, so nothing is sent.
add_features() {
  admin configuration set changes=on
  admin configuration set write-time-limit=90s
  as_root webhook add audit "http://127.0.0.1:$((port + 1))/" --table people >/dev/null
  as_root webhook pause audit
  admin command "
    CREATE TABLE places(id INTEGER PRIMARY KEY, embedding F32_BLOB(2));
    CREATE INDEX places_embedding ON places(libsql_vector_idx(embedding));
    INSERT INTO places VALUES (1, vector32('[1, 0]')), (2, vector32('[0, 1]'))"
}

# Accounts, rows and a client session, both in a snapshot and in the log after it.
record_server() {
  mkdir -p "$output/effects" "$work/effects"/{server,archive,backup}
  cd "$work/effects"
  echo "the cluster secret of the release fixtures" >server/secret
  echo "password of ada" >server/ada.password
  chmod 600 server/secret

  start_node
  admin command "
    CREATE TABLE people(id INTEGER PRIMARY KEY, name TEXT UNIQUE, drawn DEFAULT (random()),
      since DEFAULT CURRENT_TIMESTAMP);
    CREATE TABLE orders(id INTEGER PRIMARY KEY, person REFERENCES people ON DELETE CASCADE, detail);
    CREATE VIRTUAL TABLE notes USING fts5(body);
    CREATE TRIGGER noted AFTER INSERT ON people BEGIN INSERT INTO notes VALUES ('added ' || new.name); END;
    INSERT INTO people(name) VALUES ('Ada'), ('Grace');
    INSERT INTO orders VALUES (1, 1, json_object('amount', 250)), (2, 2, json_object('amount', 7))"
  admin user add ada read write:orders --new-password-file server/ada.password
  admin user add root admin --no-password
  admin token create root --expires never >server/root.token
  add_features
  post /api/v1/sessions | python3 -c 'import json, sys; print(json.load(sys.stdin)["session"])' >server/session
  as_root snapshot now
  admin user add reports read:people --no-password
  admin token create reports --expires never >server/reports.token
  admin command "INSERT INTO people(name) VALUES ('Edsger')"
  admin command "UPDATE orders SET detail = json_set(detail, '\$.paid', 1) WHERE id = 1"
  admin command "DELETE FROM people WHERE name = 'Grace'"
  post /db/execute -H "Idempotency-Key: $(cat server/session)/1" -H "Content-Type: text/plain" \
    -d "INSERT INTO people(name) VALUES ('Barbara')"
  admin query "SELECT * FROM people" --csv --no-header >"$output/effects/server-people.csv"
  as_root changes --from 0 --table people --json --timeout 5s >"$output/effects/server-changes.jsonl"
  as_root backup backup/backup.db
  as_root dump >backup/dump.sql
  stop_node KILL
  pack effects/server server
  pack effects/backup backup
}

# A node uploads a base snapshot at once only if its log has been compacted, and compaction keeps the last 10,000
# entries.
compact_log() {
  start_node
  curl -sf -Z --parallel-max 16 -H "Authorization: Bearer $(cat server/root.token)" \
    -H "Content-Type: application/json" -d '["SELECT 1"]' "http://$address/db/execute#[1-10100]" >/dev/null 2>&1
  as_root snapshot now
  stop_node TERM
}

# Continues after record_server.
record_archive() {
  compact_log
  start_node --archive "$PWD/archive"
  wait_until has_base
  admin command "DELETE FROM people WHERE name = 'Edsger'"
  admin command "INSERT INTO people(name) VALUES ('Niklaus')"
  admin query "SELECT * FROM people" --csv --no-header >"$output/effects/archive-people.csv"
  wait_until is_archived
  stop_node TERM
  pack effects/archive archive
}

# A node and its archive, in which transactions that held the write lock delete rows and follow a plain DELETE. The
# statements are sent one at a time, as an application sends them.
record_undo() {
  mkdir -p "$work"/undo/{server,archive}
  cd "$work/undo"
  echo "the cluster secret of the release fixtures" >server/secret
  chmod 600 server/secret
  start_node --archive "$PWD/archive"
  admin user add root admin --no-password
  admin token create root --expires never >server/root.token
  admin command "
    CREATE TABLE plain(id INTEGER PRIMARY KEY, item);
    CREATE TABLE inside(id INTEGER PRIMARY KEY, item);
    CREATE TABLE people(name);
    INSERT INTO plain(item) VALUES ('lamp'), ('desk'), ('mat');
    INSERT INTO inside SELECT * FROM plain"
  admin command "DELETE FROM plain"
  python3 - "$address" <<'PYTHON'
import json, sys, urllib.request
headers = {"Content-Type": "application/json", "Authorization": "Bearer " + open("server/root.token").read().strip()}
baton = None
for sql in ("BEGIN", "DELETE FROM inside", "COMMIT",
            "BEGIN IMMEDIATE", "PRAGMA defer_foreign_keys=ON", "CREATE TABLE later(a)", "COMMIT",
            "BEGIN IMMEDIATE", "INSERT INTO people VALUES ('Ada')", "COMMIT"):
    body = json.dumps({"baton": baton, "requests": [{"type": "execute", "stmt": {"sql": sql}}]}).encode()
    request = urllib.request.Request(f"http://{sys.argv[1]}/v2/pipeline", body, headers)
    response = json.load(urllib.request.urlopen(request))
    assert response["results"][0]["type"] == "ok", response
    baton = response["baton"]
PYTHON
  admin command "INSERT INTO people(name) VALUES ('Niklaus')"
  wait_until is_archived
  stop_node TERM
  pack undo .
}

# The function must match ManagedExtensions.First, with which the tests open the fixture without a compiler.
compile_extension() {
  cc -shared -fPIC -x c -o "$1" - <<'C'
#include <sqlite3ext.h>
SQLITE_EXTENSION_INIT1

static void bucket(sqlite3_context *context, int count, sqlite3_value **values) {
  sqlite3_result_int64(context, sqlite3_value_int64(values[0]) % 10);
}

int sqlite3_extension_init(sqlite3 *db, char **error, const sqlite3_api_routines *api) {
  SQLITE_EXTENSION_INIT2(api);
  int flags = SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_INNOCUOUS;
  return sqlite3_create_function(db, "bucket", 1, flags, 0, bucket, 0, 0);
}
C
}

# has_archived DATABASE TEXT
has_archived() { as_root archive find archive "$2" --database "$1" | grep -q "INSERT INTO"; }

# Named databases with their own accounts, a size limit and an extension, each with writes before and after a snapshot.
record_databases() {
  local name
  mkdir -p "$output/databases" "$work/databases"/{server,archive}
  cd "$work/databases"
  echo "the cluster secret of the release fixtures" >server/secret
  chmod 600 server/secret
  compile_extension bucket.so

  start_node --archive "$PWD/archive" --extension "bucket@1=$PWD/bucket.so"
  admin user add root admin --no-password
  admin token create root --expires never >server/root.token
  as_root database create shop --max-size 8MiB
  as_root database create metrics
  as_root database create dropped
  as_root configuration set extensions=bucket@1 --database metrics
  as_root command "CREATE TABLE visits(page); INSERT INTO visits VALUES ('home')"
  as_root command --database shop "CREATE TABLE orders(item); INSERT INTO orders VALUES ('lamp')"
  as_root command --database metrics "
    CREATE TABLE samples(value); CREATE INDEX by_bucket ON samples(bucket(value));
    INSERT INTO samples VALUES (13), (24)"
  as_root command --database dropped "CREATE TABLE drafts(body); INSERT INTO drafts VALUES ('first')"
  as_root user add app read write --no-password --database shop
  as_root token create app --expires never --database shop >server/shop.token
  for name in default shop metrics; do
    as_root archive snapshot --database $name
  done

  as_root user add viewer read --no-password --database metrics
  as_root token create viewer --expires never --database metrics >server/metrics.token
  as_root command --database shop "INSERT INTO orders VALUES ('desk')"
  as_root command --database metrics "INSERT INTO samples VALUES (33)"
  as_root database drop dropped --yes
  as_root command "INSERT INTO visits VALUES ('checkout')"
  wait_until has_archived default checkout
  wait_until has_archived shop desk
  wait_until has_archived metrics "(33)"
  as_root backup backup --all
  stop_node KILL
  for name in server archive backup; do
    pack "databases/$name" $name
  done
}

# A copy of a database with the default size limit, an account that may only take backups, and an encrypted backup.
record_copies() {
  mkdir -p "$output/copies" "$work/copies/server"
  cd "$work/copies"
  echo "the cluster secret of the release fixtures" >server/secret
  printf '%064d\n' 7 >server/backup.key
  chmod 600 server/secret server/backup.key

  start_node
  admin user add root admin --no-password
  admin token create root --expires never >server/root.token
  as_root database create template
  as_root command --database template "CREATE TABLE orders(item); INSERT INTO orders VALUES ('lamp')"
  as_root configuration set default-max-size=16MiB
  as_root database create tenant --from template
  as_root command --database tenant "INSERT INTO orders VALUES ('desk')"
  as_root user add nightly backup --no-password
  as_root token create nightly --expires never >server/nightly.token
  as_root backup "$output/copies/backup.enc" --all --encrypt --archive-key server/backup.key
  stop_node KILL
  pack copies/server server
}

is_upload_archived() {
  rm -rf ../restored
  "$graft" restore ../run-archive --files media --to ../restored && test -s ../restored/last.txt
}

# Two databases, which the application still has open when the node stops, and a directory of uploads.
record_run() {
  mkdir -p "$work"/{run/media,run-archive}
  cd "$work/run"
  "$graft" run "$address" -c "$address" --data data --database shop.db --database blog.db --files media \
    --archive "$work/run-archive" -- python3 -c "
import os, pathlib, sqlite3, time
os.mkdir('media/photos')
pathlib.Path('media/upload.tmp').write_text('photo' * 2000)
os.rename('media/upload.tmp', 'media/photos/first.txt')
databases = {name: sqlite3.connect(name + '.db', isolation_level=None) for name in ('shop', 'blog')}
databases['shop'].execute('PRAGMA journal_mode=WAL')
for name, db in databases.items():
    db.execute('CREATE TABLE visits(id INTEGER PRIMARY KEY, page TEXT)')
    for number in range(1, 21):
        db.execute('INSERT INTO visits(page) VALUES (?)', (name * 100 + str(number),))
    db.execute('DELETE FROM visits WHERE id % 5 = 0')
pathlib.Path('media/last.txt').write_text('last')
time.sleep(600)" >../run.log 2>&1 &
  node=$!
  wait_until is_upload_archived
  "$graft" backup ../run-backup --all -c "$address"
  stop_node TERM
  pack run .
  pack run-archive ../run-archive
  pack run-backup ../run-backup
}

# A backup of an application that embeds a node: the Counter example, after it has counted to at least 3.
record_library() {
  cd "$work"
  dotnet counter/Counter.dll --Graft:DataDirectory counter-data --Graft:Listen "$address" \
    --Graft:Peers "$address" --Graft:BootstrapExpect 1 >counter.log 2>&1 &
  node=$!
  wait_until grep -q "total 3" counter.log
  "$graft" backup "$output/counter.backup" -c "$address"
  stop_node TERM
}

record_server
record_archive
record_undo
record_databases
record_copies
record_run
record_library
