using System.Collections.Immutable;
using System.Text.Json;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli.Tests;

/// <summary>Tests how members' health reports appear in <c>graft status</c> and <c>graft doctor</c>.</summary>
public sealed class VitalsTests
{
    private const long Giga = 1_000_000_000;

    private static readonly DateTimeOffset Noon = new(2026, 11, 21, 12, 0, 0, TimeSpan.Zero);

    private static readonly NodeVitals Well = new()
    {
        Name = "ann",
        Version = "1.2.3",
        Clock = Noon,
        DiskFree = 212 * Giga,
        DiskSize = 500 * Giga,
        DatabaseBytes = 112_000_000,
        LogBytes = 67_108_864,
        Window = TimeSpan.FromMinutes(1),
        Commits = 360,
        CommitMedian = TimeSpan.FromMilliseconds(1.9),
        CommitSlow = TimeSpan.FromMilliseconds(7.4),
        FlushSlow = TimeSpan.FromMilliseconds(0.8),
    };

    [Fact]
    public void The_status_has_the_disks_the_latency_and_the_last_backup()
    {
        // The backup's age is measured by the clock of the node that made it, which is an hour fast.
        MemberHealth vitals = Vitals(
            Well,
            Well with
            {
                DiskFree = 198 * Giga,
                Clock = Noon.AddHours(1),
                BackupAt = Noon.AddHours(-2),
            }
        );

        string shown = StatusText.ForPeople(new ClusterId(42), View, vitals, TableFormat.Plain);

        Assert.Equal(
            """
            c2a  HEALTHY  2/2 voters up, tolerates 0 failures

            NODE  ROLE      VOTER  ADDRESS         INDEX  LAG  SEEN  DISK FREE
            ann   leader    yes    127.0.0.1:8080  4,217    -   now     212 GB
            bob   follower  yes    127.0.0.1:8081  4,217    0  0 ms     198 GB

            term 7   index 4,217   membership index 12
            writes 6/s   commit p50 1.9 ms, p99 7.4 ms
            database 112 MB   log 67 MB   last backup 3 h ago

            """,
            shown
        );
        using JsonDocument json = JsonDocument.Parse(StatusText.Json(new ClusterId(42), View, vitals));
        Assert.Equal(10_800, json.RootElement.GetProperty("backupAgeSeconds").GetDouble());
        Assert.Equal(7.4, json.RootElement.GetProperty("commitP99Ms").GetDouble());
        Assert.Equal(198 * Giga, json.RootElement.GetProperty("members")[1].GetProperty("diskFreeBytes").GetInt64());
    }

    [Fact]
    public void The_status_covers_all_databases_and_their_leaders_and_labels_the_rest()
    {
        NodeVitals idle = Well with
        {
            Commits = 0,
            Archive = "/archive",
            ArchiveReadBack = ArchiveReadBack.Sufficient,
            ArchiveEntry = 8,
            ArchiveSince = Noon.AddHours(-3),
            ArchiveUntil = Noon.AddHours(-2),
        };
        NodeVitals leader = DatabaseTotals.Largest.Set(DatabaseTotals.Bytes.Set(idle, 3 * Giga), "shop 2 GB");
        leader = DatabaseTotals.RestorableUntil.Set(
            DatabaseTotals.RestorableSince.Set(leader, idle.ArchiveSince),
            Noon
        );
        MemberHealth vitals = Vitals(leader, DatabaseTotals.Committed.Set(leader, 5) with { Commits = 1500 });

        Assert.Contains(
            """
            writes 25/s   commit p50 1.9 ms, p99 7.4 ms
            all databases 3 GB (largest: shop 2 GB)   log 67 MB
            default: database 112 MB   no backup recorded
            archive restorable from 2026-11-21 09:00:00Z to 2026-11-21 12:00:00Z (all databases)   archive lag unknown
            named databases: transactions 0 open   5 committed   no conflicts
            """,
            StatusText.ForPeople(new ClusterId(42), View, vitals, TableFormat.Plain),
            StringComparison.Ordinal
        );
        using JsonDocument json = JsonDocument.Parse(StatusText.Json(new ClusterId(42), View, vitals));
        JsonElement root = json.RootElement;
        Assert.Equal(0, root.GetProperty("commitsPerSecond").GetDouble());
        Assert.Equal(25, root.GetProperty("totalCommitsPerSecond").GetDouble());
        Assert.Equal(3 * Giga, root.GetProperty("totalDatabaseBytes").GetInt64());
        Assert.Equal(idle.ArchiveUntil, root.GetProperty("archiveRestorable").GetProperty("until").GetDateTimeOffset());
        Assert.Equal(Noon, root.GetProperty("archiveRestorableAll").GetProperty("until").GetDateTimeOffset());

        // A node of 0.5.0 verifies all databases, but reports the range of only one.
        Assert.Contains(
            "to 2026-11-21 10:00:00Z (database default)",
            StatusText.ForPeople(new ClusterId(42), View, Vitals(leader, idle), TableFormat.Plain),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "Largest databases: shop 2 GB",
            Look(null, leader with { IsDiskFull = true }, leader),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("w2", true)]
    [InlineData("w1", false)]
    public void A_slow_request_stops_the_clusters_writes_only_in_the_default_database(string first, bool canWrite)
    {
        NodeVitals node = StateRules.BlockedDatabases.Set(Well with { BlockingWork = first }, "database hog");

        HealthReport health = ClusterHealth.Of(View, Vitals(StateRules.BlockingDatabaseWork.Set(node, "w2"), Well));

        Assert.Equal((false, canWrite), (health.CanWrite, health.CanWriteToUnblocked));
        Assert.Contains(health.Conditions, static each =>
            each is { Reason: "a slow request on ann keeps other writes to database hog waiting", FailsCheck: true }
        );
    }

    [Fact]
    public void Status_and_doctor_report_a_stuck_webhook()
    {
        const string Trouble = "hook (lagging): delivery is 300 s behind the writes";
        NodeVitals leader = Well with { WebhookTrouble = Trouble };

        Checks checks = SampleHealth.Doctor(SampleHealth.Facts("ann", leader), ConfigurationRules.Rules);

        Assert.Equal(
            $"  FAIL  a webhook is stuck\n          {Trouble}\n          run: graft webhook list\n",
            checks.ToString()
        );
        Assert.Contains(
            "next: a webhook is stuck",
            StatusText.ForPeople(new ClusterId(42), View, Vitals(leader, Well), TableFormat.Plain),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void The_status_has_the_transactions_of_all_nodes_if_somebody_uses_them()
    {
        NodeVitals ann = Well with
        {
            OpenTransactions = 3,
            OldestTransaction = TimeSpan.FromSeconds(12),
            TransactionBytes = 0,
            TransactionsCommitted = 1_200,
            TransactionConflicts = 2,
            ConflictTables = "todo 2",
        };
        NodeVitals bob = ann with
        {
            OpenTransactions = 0,
            TransactionBytes = 5_000_000,
            TransactionConflicts = 4,
            ConflictTables = "person 3, todo 1",
        };

        string shown = StatusText.ForPeople(new ClusterId(42), View, Vitals(ann, bob), TableFormat.Plain);

        Assert.Contains(
            "\ntransactions 3 open, oldest 12 s   5 MB retained   2,400 committed   "
                + "6 conflicts (person 3, todo 3)\n",
            shown,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(
        29,
        "next: renew the certificate of bob, which expires on 2026-12-20\n",
        "warn  the certificate of bob, or its CA certificate, expires on 2026-12-20"
    )]
    [InlineData(
        -1,
        "next: renew the certificate of bob, which expired on 2026-11-20\n",
        "FAIL  the certificate of bob, or its CA certificate, expired on 2026-11-20"
    )]
    [InlineData(31, "", "")]
    public void A_certificate_warning_starts_thirty_days_before_expiry(int days, string advice, string found)
    {
        NodeVitals bob = Well with { CertificateExpires = Noon.AddDays(days) };
        Assert.Equal(bob, NodeVitals.TryRead(bob.Encode()));

        Assert.Equal(advice, ConditionText.Lines(ClusterHealth.Of(View, Vitals(Well, bob))));
        Assert.Contains(found, Look(null, Well, bob), StringComparison.Ordinal);
    }

    [Fact]
    public void An_address_conflict_with_another_cluster_is_reported()
    {
        NodeVitals bob = Well with { AddressConflict = "A node of cluster c7 answers at the address of member n3." };

        Assert.EndsWith(
            "next: another cluster is using one of this cluster's addresses; run graft doctor for details\n",
            StatusText.ForPeople(new ClusterId(42), View, Vitals(Well, bob), TableFormat.Plain),
            StringComparison.Ordinal
        );
        string found = Look(null, Well, bob);
        Assert.Contains("warn  bob: A node of cluster c7 answers at", found, StringComparison.Ordinal);
    }

    [Fact]
    public void A_member_configured_to_join_another_cluster_is_reported()
    {
        NodeVitals bob = NodeVitals.TryRead((Well with { OtherCluster = "Its data belong to cluster c1." }).Encode())!;

        Assert.EndsWith(
            "next: bob is configured to join another cluster, but its data belongs to this cluster; "
                + "run graft doctor for details\n",
            StatusText.ForPeople(new ClusterId(42), View, Vitals(Well, bob), TableFormat.Plain),
            StringComparison.Ordinal
        );
        Assert.Contains("warn  bob: Its data belong to cluster c1", Look(null, Well, bob), StringComparison.Ordinal);
    }

    [Fact]
    public void A_halted_member_is_reported_even_if_all_are_reachable() =>
        Assert.EndsWith(
            "next: bob has stopped applying writes, or has diverged from the other nodes; "
                + "run graft doctor for details\n",
            StatusText.ForPeople(
                new ClusterId(42),
                View,
                Vitals(Well, Well with { Trouble = "g1 applies nothing from entry 7 on" }),
                TableFormat.Plain
            ),
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData(
        1,
        true,
        "WARNING degraded: 2/2 voters up, 2 needed, 1 reporting errors (run graft doctor for details)"
    )]
    [InlineData(2, true, "CRITICAL halted: 2/2 voters up, 2 needed, 2 reporting errors (run graft doctor for details)")]
    [InlineData(
        2,
        false,
        "WARNING degraded: 2/2 voters up, 2 needed, 2 reporting errors (run graft doctor for details)"
    )]
    public void The_health_check_fails_for_reachable_but_halted_members(int troubled, bool isHalted, string expected)
    {
        NodeVitals ill = Well with { Trouble = "g1 applies nothing from entry 7 on", IsHalted = isHalted };

        HealthReport health = ClusterHealth.Of(
            View,
            Vitals(troubled == 2 ? ill : Well, NodeVitals.TryRead(ill.Encode())!)
        );

        Assert.Equal(expected, StatusCheck.Of(health).Summary);
        Assert.False(health.Passes);
        Assert.Contains("FAIL  bob has stopped applying writes", Look(null, Well, ill), StringComparison.Ordinal);
    }

    [Fact]
    public void A_member_that_rejects_writes_for_lack_of_space_degrades_the_cluster()
    {
        NodeVitals full = NodeVitals.TryRead((Well with { IsDiskFull = true }).Encode())!;

        string status = StatusText.ForPeople(new ClusterId(42), View, Vitals(Well, full), TableFormat.Plain);

        Assert.Contains("DEGRADED", status, StringComparison.Ordinal);
        Assert.Contains("next: free up disk space on bob", status, StringComparison.Ordinal);
        Assert.Contains("FAIL  bob has only", Look(null, Well, full), StringComparison.Ordinal);
    }

    [Fact]
    public void Nodes_waiting_for_a_SQLite_upgrade_share_one_warning()
    {
        NodeVitals waiting = Well with
        {
            Library =
                "started with SQLite 4; goes on with SQLite 3, until all members were started with the "
                + "same (2 of 3 were)",
        };

        Assert.Contains(
            "warn  ann, bob: started with SQLite 4; goes on",
            Look(null, waiting, waiting),
            StringComparison.Ordinal
        );
        Assert.EndsWith(
            "next: bob is waiting for other nodes to run the same SQLite version and SQL rules; "
                + "run graft doctor for details\n",
            StatusText.ForPeople(new ClusterId(42), View, Vitals(Well, waiting), TableFormat.Plain),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void A_leader_that_counted_zero_commits_is_reported_as_idle()
    {
        MemberHealth vitals = Vitals(new NodeVitals { Commits = 0 });

        Assert.EndsWith(
            "no writes in the last minute\nno backup recorded\n",
            StatusText.ForPeople(new ClusterId(42), View, vitals, TableFormat.Plain),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Unknown_values_are_omitted_or_null()
    {
        MemberHealth vitals = Vitals(new NodeVitals());

        Assert.Equal("no backup recorded\n", HealthFormatter.Of(View, vitals, ClusterHealth.Of(View, vitals)));
        using JsonDocument json = JsonDocument.Parse(StatusText.Json(new ClusterId(42), View, vitals));
        Assert.Equal(JsonValueKind.Null, json.RootElement.GetProperty("backupAgeSeconds").ValueKind);
        Assert.Equal(
            JsonValueKind.Null,
            json.RootElement.GetProperty("members")[0].GetProperty("diskFreeBytes").ValueKind
        );
        Assert.False(json.RootElement.GetProperty("members")[1].TryGetProperty("diskFreeBytes", out _));
    }

    [Theory]
    [InlineData(
        1,
        true,
        "single copy: only the leader has a full copy of the latest writes; run graft doctor for details\n",
        "FAIL  single copy: only ann has a full copy of the latest writes"
    )]
    [InlineData(
        2,
        false,
        "too few copies: only 2 nodes have a full copy of the latest writes; run graft doctor for details\n",
        "FAIL  too few copies: only 2 nodes have a full copy of the latest writes"
    )]
    public void Status_and_doctor_report_under_replication(int copies, bool isSingle, string status, string finding)
    {
        NodeVitals leader = Well with { MissingCopies = 1, FullCopies = copies };

        Assert.EndsWith(
            status,
            StatusText.ForPeople(new ClusterId(42), View, Vitals(leader, Well), TableFormat.Plain),
            StringComparison.Ordinal
        );
        Assert.Contains(finding, Look(null, leader, Well), StringComparison.Ordinal);
        using JsonDocument json = JsonDocument.Parse(StatusText.Json(new ClusterId(42), View, Vitals(leader, Well)));
        Assert.Equal(isSingle, json.RootElement.GetProperty("singleCopy").GetBoolean());
        Assert.Equal(1, json.RootElement.GetProperty("missingCopies").GetInt32());
    }

    [Fact]
    public void Status_reports_a_nearly_full_disk()
    {
        Assert.EndsWith(
            "next: free up disk space on bob; a node rejects writes when its disk is full\n",
            StatusText.ForPeople(
                new ClusterId(42),
                View,
                Vitals(Well, Well with { DiskFree = Giga / 2, IsDiskFull = true }),
                TableFormat.Plain
            ),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_small_disk_needs_attention_only_if_its_node_says_so(bool isFull)
    {
        NodeVitals sent = Well with
        {
            DiskFree = Giga / 10,
            DiskGrowth = 1,
            DiskHolders = "log 67 MB",
            IsDiskFull = isFull,
        };
        NodeVitals small = NodeVitals.TryRead(sent.Encode())!;

        string status = StatusText.ForPeople(new ClusterId(42), View, Vitals(Well, small), TableFormat.Plain);
        string doctor = Look(TimeSpan.FromDays(2), Well, small);

        Assert.Equal(isFull, status.Contains("free up disk space", StringComparison.Ordinal));
        Assert.Equal(isFull, status.Contains("disk usage: log 67 MB", StringComparison.Ordinal));
        Assert.Equal(isFull, doctor.Contains("Disk usage: log 67 MB", StringComparison.Ordinal));
    }

    [Fact]
    public void Doctor_passes_with_free_space_and_a_recent_backup()
    {
        Assert.Equal(
            """
              ok    all nodes run graft 1.2.3
              ok    disk space is sufficient: 198 GB, 212 GB free
              ok    clocks agree within 0 ms
              ok    last backup 3 h ago

            """,
            Look(TimeSpan.FromDays(2), Well, Well with { DiskFree = 198 * Giga, BackupAt = Noon.AddHours(-3) })
        );
    }

    [Fact]
    public void Doctor_gives_advice_on_disks_and_backups()
    {
        string said = Look(
            TimeSpan.FromDays(2),
            Well with
            {
                DiskFree = Giga / 2,
                IsDiskFull = true,
                BackupAt = Noon.AddDays(-9),
            },
            Well with
            {
                DiskFree = 2 * Giga,
                IsDiskLow = true,
                FlushSlow = TimeSpan.FromMilliseconds(400),
            }
        );

        Assert.Equal(
            """
              ok    all nodes run graft 1.2.3
              FAIL  ann has only 500 MB of free disk space
                      a node that runs out of disk space rejects writes. Free up or add
                      disk space now
              warn  bob has only 2 GB of free disk space
                      a snapshot and a restore each need as much free space as the
                      database uses. Free up or add disk space
              warn  bob has a slow disk: fsync latency (p99) is 400 ms
                      a slow disk delays writes and can cause leader elections:
                      run: graft help slow
              ok    clocks agree within 0 ms
              warn  last backup 9 d ago
                      make a backup. The last backup should be no older than 2 d; use
                      --backup-age to change this limit
                      run: graft backup FILE

            """,
            said
        );
        Assert.Contains(
            "warn  no node has a record of a backup",
            Look(TimeSpan.FromDays(2), Well),
            StringComparison.Ordinal
        );
        Assert.DoesNotContain("backup", Look(null, Well), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, "the time of the last backup is unknown; it may be recorded on bob")]
    [InlineData(9, "last known backup 9 d ago; a later one may be recorded on bob")]
    [InlineData(1, "last backup ")]
    public void A_missing_report_is_not_evidence_of_a_missing_backup(int? days, string reason)
    {
        NodeVitals ann = Well with { BackupAt = days is { } age ? Noon.AddDays(-age) : null };
        ClusterFacts facts = SampleHealth.Facts("ann bob", ann, Well);

        IEnumerable<Condition> found = BackupRules.Rules.Evaluate(
            facts with
            {
                Members = [facts.Members[0], facts.Members[1] with { IsUp = false, Vitals = null }],
            }
        );

        Assert.StartsWith(reason, Assert.Single(found).Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(72, false, "database shop has not been backed up for 3 d")]
    [InlineData(5, true, "database shop has never been backed up; the last backup omitted it")]
    [InlineData(5, false, "last backup 5 h ago")]
    [InlineData(1, true, "last backup 3 h ago, before database shop was created")]
    public void The_backup_check_covers_every_database(int hours, bool isUnsaved, string reason)
    {
        long ticks = TimeSpan.FromHours(hours).Ticks;
        NodeVitals vitals = BackupRules.OldestDatabase.Set(Well with { BackupAt = Noon.AddHours(-3) }, "shop");
        vitals = BackupRules.OldestTicks.Set(vitals, ticks);
        vitals = isUnsaved
            ? BackupRules.UnsavedTicks.Set(BackupRules.UnsavedDatabase.Set(vitals, "shop"), ticks)
            : vitals;

        Condition found = Assert.Single(BackupRules.Rules.Evaluate(SampleHealth.Facts("ann bob", vitals, vitals)));

        Assert.Equal(reason, found.Reason);
        Assert.Equal(reason.StartsWith("last", StringComparison.Ordinal), found.State == ConditionState.Ok);
    }

    private static string Look(TimeSpan? backupAge, params NodeVitals[] nodes)
    {
        ClusterFacts facts = SampleHealth.Facts("ann bob", nodes);
        facts = facts with
        {
            Members = [.. facts.Members.Select(static member => member with { ClockOffset = TimeSpan.Zero })],
            BackupAgeMax = backupAge,
        };
        var checks = new Checks();
        checks.Add(
            HealthReport.Evaluate(facts).Conditions.Where(static each => !QuorumRules.Kinds.Contains(each.Kind))
        );
        return checks.ToString();
    }

    private static MemberHealth Vitals(params NodeVitals[] nodes) =>
        new([.. nodes.Select(static (node, at) => new MemberHealth.Row(new NodeId((ulong)at + 1), node))]);

    private static MembersView View
    {
        get
        {
            var membership = Membership.Of(1, 2);
            ImmutableArray<MemberView> members =
            [
                .. membership
                    .Members.ToArray()
                    .Select(
                        (member, at) =>
                            new MemberView
                            {
                                Member = member,
                                Name = at == 0 ? "ann" : "bob",
                                Address = $"127.0.0.1:{8080 + at}",
                                Phase = CatchUpPhase.CaughtUp,
                                Match = new LogIndex(4217),
                                Lag = 0,
                                SilentFor = TimeSpan.Zero,
                                IsReachable = true,
                            }
                    ),
            ];
            return new MembersView(
                new NodeId(1),
                new Term(7),
                new LogIndex(12),
                new LogIndex(4217),
                membership,
                IsChanging: false,
                members
            );
        }
    }
}
