using System.Text;
using Graft.Consensus;

namespace Graft.Sqlite.Tests;

/// <summary>Tests the evidence that a replay collects under effects replication.</summary>
public sealed class ReexecutionTests
{
    private const string Fill =
        "INSERT INTO t(v) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<300) "
        + "SELECT printf('%.*c', 700, 'x') FROM n";

    private readonly WriteHistory _history = new(new LogIndex(5)) { IsCurrent = true };

    [Theory]
    [InlineData("UPDATE t SET v=2", "UPDATE t SET v=3", "other pages")]
    [InlineData("UPDATE t SET v=v", "UPDATE t SET v=v WHERE 0", "another result")]
    public async Task An_entry_that_its_command_does_not_reproduce_is_no_evidence(string run, string logged, string why)
    {
        await using ObservedReplay replay = await StartAsync("INSERT INTO t(v) VALUES (1)");

        await replay.ExecuteAsync(Encode(run), 5, Encode(logged));

        Assert.Contains("entry 5 wrote, because its command", _history.Unobserved, StringComparison.Ordinal);
        Assert.Contains(why, _history.Unobserved, StringComparison.Ordinal);
        Assert.False(_history.IsComplete);
        Assert.Equal(await replay.Node.RowsAsync("SELECT v FROM t"), await replay.Replay.RowsAsync("SELECT v FROM t"));
    }

    [Fact]
    public async Task Uuids_are_reproduced_also_after_an_update_of_the_statistics()
    {
        await using ObservedReplay replay = await StartAsync($"{Fill}; CREATE INDEX by_v ON t(v)");

        byte[] optimize = [SqlFormat.Version, (byte)SqlCommandKind.Optimize];
        await replay.ExecuteAsync(Encode("INSERT INTO t(v) VALUES (uuid4()), (uuid7())"), 5);
        await replay.ExecuteAsync(ClusterSetting.OptimizeInterval.EncodeCommand(TimeSpan.FromDays(1)), 6);
        await replay.ExecuteAsync(optimize, 7);
        await replay.ExecuteAsync(Encode("SELECT uuid4()"), 8);

        Assert.Null(_history.Unobserved);
        Assert.True(_history.IsComplete);
        Assert.Equal("'by_v'", await replay.Replay.RowsAsync("SELECT idx FROM sqlite_stat1"));
    }

    [Fact]
    public async Task Writes_in_parts_that_reuse_free_pages_are_reproduced()
    {
        await using ObservedReplay replay = await StartAsync(Fill);
        replay.Node.Leader.PartBytesMax = 4096;

        await replay.ExecuteAsync(Encode("DELETE FROM t WHERE id>1"), 5);
        await replay.Node.Leader.DisposeAsync();
        await replay.ExecuteAsync(Encode(Fill.Replace("700", "500", StringComparison.Ordinal)), 6);
        await replay.ExecuteAsync(Encode("DELETE FROM t WHERE id>100"), 7);
        await replay.ExecuteAsync(Encode(Fill), 8);

        Assert.Null(_history.Unobserved);
        Assert.Equal(8UL, _history.LastEntry);
        Assert.True(_history.OfWrite("t")!.HasDeletes);
    }

    [Fact]
    public async Task The_contents_of_free_pages_may_differ()
    {
        await using ObservedReplay replay = await StartAsync("INSERT INTO t(v) VALUES (1)");

        await replay.ExecuteAsync(LeaveInFreePage('a'), 5, LeaveInFreePage('b'));
        await replay.ExecuteAsync(Encode(Fill), 6);

        Assert.Null(_history.Unobserved);
        Assert.Equal(6UL, _history.LastEntry);

        static byte[] LeaveInFreePage(char letter) =>
            Encode($"INSERT INTO t VALUES (9, printf('%20000s%20000s', '{letter}', '')); DELETE FROM t WHERE id=9");
    }

    [Theory]
    [InlineData(true, false, 0)]
    [InlineData(true, false, InsertedIds.ChangedTablesMax)]
    [InlineData(false, true, 0)]
    [InlineData(false, true, InsertedIds.ChangedTablesMax)]
    public async Task A_write_with_row_changes_is_reproduced_whichever_disk_is_short_of_space(
        bool isLeaderShort,
        bool isReplayShort,
        int otherTables
    )
    {
        const long Plenty = 1L << 40;
        long scarce = Plenty;
        await using ObservedReplay replay = await ObservedReplay.OpenAsync(
            [_history],
            nodeFreeBytes: () => isLeaderShort ? scarce : Plenty,
            replayFreeBytes: () => isReplayShort ? scarce : Plenty
        );
        await replay.SwitchAsync(1);
        await replay.ExecuteAsync(Encode("CREATE TABLE t(v); INSERT INTO t VALUES (zeroblob(2000000))"), 2);
        await replay.ExecuteAsync(SqlWire.EncodeChangeRetention(ChangeRetention.Default), 3);
        string others = string.Concat(Enumerable.Range(0, otherTables).Select(static i => $"; CREATE TABLE u{i}(v)"));

        // The 4 MiB above the reserve are too few for three copies of the deleted row.
        scarce = 52 << 20;
        Assert.Null(await replay.WriteAsync(Encoding.UTF8.GetBytes($"DELETE FROM t{others}"), 5));
        bool isUnlisted = SqlEffects.Read(replay.Node.Leader.LastApplied.Effects.Span).HasUnlistedChanges();
        await replay.ExecuteAsync(Encode("INSERT INTO t VALUES (1)"), 6);

        Assert.Equal(isLeaderShort || otherTables > 0, isUnlisted);
        Assert.Null(_history.Unobserved);
        Assert.Equal(6UL, _history.LastEntry);
        Assert.True(_history.OfWrite("t")!.HasDeletes);
    }

    [Fact]
    public async Task A_command_that_the_leader_refused_is_not_executed()
    {
        await using ObservedReplay replay = await StartAsync("INSERT INTO t(v) VALUES (1)");

        await replay.ExecuteAsync([0xff, 0xff], 5, Encode("DELETE FROM t"));

        Assert.Null(_history.OfWrite("t"));
        Assert.Null(_history.Unobserved);
    }

    [Fact]
    public void Without_evidence_about_an_entry_every_row_is_skipped()
    {
        using var files = new UndoFiles(isObserved: true);
        files.TryWrite("CREATE TABLE t(id INTEGER PRIMARY KEY, v); INSERT INTO t VALUES (1, 1), (2, 2)"u8);
        files.Mistake(() => files.TryWrite("DELETE FROM t WHERE id=1; UPDATE t SET v=0"u8));
        files.HistoryOf(7).Missed(new LogIndex(8), "of a reason");

        UndoPlan plan = files.Plan();

        Assert.Equal((0, 2, false), (plan.RestoredRows, plan.SkippedRows, plan.IsComplete));
        Assert.All(plan.Tables[0].Skipped, static row =>
            Assert.EndsWith("8 wrote, because of a reason", row.Reason, StringComparison.Ordinal)
        );
        Assert.Empty(plan.Assumptions);
    }

    private static byte[] Encode(string sql) => SqlWire.Encode(TestDatabase.Request(sql));

    private async Task<ObservedReplay> StartAsync(string fill)
    {
        ObservedReplay replay = await ObservedReplay.OpenAsync([_history]);
        await replay.SwitchAsync(1);
        Assert.Null(
            await replay.WriteAsync(Encoding.UTF8.GetBytes($"CREATE TABLE t(id INTEGER PRIMARY KEY, v); {fill}"), 2)
        );
        return replay;
    }
}
