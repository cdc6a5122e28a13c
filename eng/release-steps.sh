# shellcheck shell=bash
# The steps of eng/release-check.sh, in the order of the results table: step NAME DESCRIPTION COMMAND...
# Split a step that comes close to its deadline.

# A kill table needs at most --budget seconds of one core for each planted bug.
step bugs-core 'Consensus' ./swarm --kill-table --budget 60
for part in 1 2 3 4; do
  step "bugs-node-$part" "Durability, part $part of 4" \
    ./swarm --kill-table --layer node --seconds 12 --budget-seeds 400 --budget 240 --part "$part/4"
done
step bugs-log 'The write-ahead log' ./swarm --kill-table --layer log --rot --budget 60
step bugs-sqlite 'The SQL database' ./swarm --kill-table --layer sqlite --seconds 8 --budget-seeds 30 --budget 300
step bugs-program 'Databases of unmodified applications' \
  ./swarm --kill-table --layer program --seconds 8 --budget-seeds 30 --budget 300
step bugs-files 'Replicated directories' ./swarm --kill-table --layer files --budget-seeds 100 --budget 300
step bugs-disk 'Full disks' ./swarm --kill-table --layer disk --budget-seeds 50 --budget 600
step bugs-rollout 'Automated restarts and replacements' \
  ./swarm --kill-table --layer rollout --budget-seeds 50 --budget 600
step bugs-slow 'Slow and hanging disks' ./swarm --kill-table --layer slow --budget-seeds 50 --budget 300
step bugs-named 'Creating and dropping databases' ./swarm --kill-table --layer named --budget-seeds 50 --budget 120
step models 'The models of the protocol' tools/models/check
step generated-sql 'Deterministic SQL, with one script per seed' ./swarm --layer input --minutes 15
step conversion 'Converting an old database under simulated faults' ./swarm --layer convert --minutes 15

step combined 'Backups, archives and undo with all pairs of features' \
  env GRAFT_COMBINED_SEEDS=100 GRAFT_TEST_TIMEOUT_MINUTES=18 ./test Cli --filter-class '*.CombinedTests' \
  --show-live-output on

step chaos-start 'Exactly-once writes under real faults' ./chaos --layer start --minutes 15 --seed 2
step chaos-run 'An unmodified application under real faults' ./chaos --layer run --minutes 15 --seed 2
step chaos-upgrade 'A rolling upgrade from the previous release' \
  ./chaos --layer start --released "$(<tests/Releases/commits.txt)"

# Together, the long-* steps run what ./test --long adds to --all. A new project or class belongs to one of the two
# "other" steps.
others=" $(projects_of_tier long)"
projects_step() {
  local project
  for project in "${@:3}"; do
    others=${others/ $(project_named "$project") / }
  done
  step "$1" "$2" ./test --long "${@:3}"
}
projects_step long-sql 'SQL' Sqlite
projects_step long-storage 'The log, the page store and the archive' Storage Pages Archive
projects_step long-run 'The supervisor and replicated files' Run.Supervisor Run.Files Run
projects_step long-soaks 'ADO.NET, locks and jobs' Data Coordination
# shellcheck disable=SC2086 # Split into project names.
step long-other-projects 'The remaining in-process tests' ./test --long ${others/ Graft.EndToEnd.Tests / }

# With the hang limit of --long, a step would reach its deadline before a hung test reported what it was waiting for.
hang_limit=GRAFT_TEST_TIMEOUT_MINUTES=${GRAFT_TEST_TIMEOUT_MINUTES:-25}

# Like a whole tier, these test the executable that Graft ships.
end_to_end_step() {
  step "$1" "$2" env "$hang_limit" eng/with-shipped.sh ./test --long EndToEnd "${@:3}"
}
large=('*.LargeWriteTests' '*.LargeDatabaseTests')
deployed=('*.ApplicationTests' '*.PodTests' '*.ManyGroupsTests')
end_to_end_step long-large 'Large databases and transactions' --filter-class "${large[@]}"
end_to_end_step long-deployments 'Real applications, pods and many groups' --filter-class "${deployed[@]}"
end_to_end_step long-packages 'The packages, the image and Native AOT' \
  --filter-trait Job=Packages --max-threads "$(getconf _NPROCESSORS_ONLN)"
end_to_end_step long-other-processes 'The remaining end-to-end tests' \
  --filter-not-trait Job=Packages --filter-not-class "${large[@]}" "${deployed[@]}"

# driver_step LANGUAGE DESCRIPTION ITEMS
# ./test runs the drivers' tests only in a whole tier. ITEMS are those of eng/prepare.sh.
driver_step() {
  step "long-$1" "$2" env GRAFT_TEST_TIER=long eng/with-shipped.sh sh -c "eng/prepare.sh $3 && eng/$1-tests.sh -q"
}
driver_step python 'The Python driver, with the test suites of CPython and SQLAlchemy' \
  "python wheel python-latest cpython-tests released-cli-$(<tests/Releases/commits.txt)"
driver_step go 'The Go driver, with the test suite of sqlx' 'python sqlx'
step long-specification "A sample of EF Core's specification" ./specification --sample
step long-overload 'The quick tests with too little CPU' env GRAFT_TEST_TIMEOUT_MINUTES=20 ./test --overload

step platforms 'Windows, musl and ARM64 under emulation' ./test --platforms
