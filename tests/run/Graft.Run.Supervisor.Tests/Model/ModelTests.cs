using Graft.Testing;

namespace Graft.Run.Supervisor.Tests;

/// <summary>
/// Tests the guard against a model of SQLite's files and locks in all journal and locking modes, with processes that
/// can crash at any step. Whenever SQLite acknowledges a transaction, the replicated copy must match the local reader's
/// view, and the copy must always be a state that SQLite committed.
/// </summary>
public sealed class ModelTests
{
    private static readonly int Seeds = TestTier.Size(quick: 100, all: 300, soak: 20_000);

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(512, false)]
    [InlineData(65536, false)]
    [InlineData(512, true)]
    public void The_replicated_copy_matches_the_local_database(int pageSize, bool hasOutsiders)
    {
        int seeds = pageSize > 512 ? Math.Max(2, Seeds / 100) : Seeds;
        (int confirmed, int foreign) = (0, 0);
        for (int seed = 1; seed <= seeds; seed++)
        {
            var world = new ModelWorld(seed, pageSize, hasOutsiders, history: null);
            if (Record.Exception(() => Run(world)) is { } failure)
            {
                throw new InvalidOperationException($"Seed {seed}: {Replay(seed, pageSize, hasOutsiders)}", failure);
            }

            confirmed += world.Confirmed;
            foreign += world.IsOver ? 1 : 0;
        }

        Assert.True(confirmed > 2 * seeds, $"only {confirmed} transactions were committed");
        Assert.Equal(hasOutsiders, foreign > 0);
    }

    [Fact]
    public void A_file_that_is_copied_over_during_a_checkpoint_never_reaches_the_replicas()
    {
        int foreign = 0;
        Assert.All(Enumerable.Range(1, Seeds), seed =>
        {
            var world = new ModelWorld(seed, 512, hasOutsiders: false, history: null, copiesInCheckpoint: true);
            Run(world);
            foreign += world.IsOver ? 1 : 0;
        });

        Assert.True(foreign > 0, "No file was copied over.");
    }

    [Fact]
    public void A_commit_whose_header_has_no_checksum_is_told_from_another_of_the_same_length()
    {
        const int PageSize = 512;
        const ulong Salt = 7;
        var files = new ModelFiles([], []) { IsDiskFull = static () => false };
        ModelFile file = files.Create(FileRole.Wal);
        file.Write(0, ModelFormat.WalHeader(PageSize, Salt));
        var wal = new WalReader(files);
        Assert.True(wal.Load());
        ulong checksum = wal.Recover(default).Checksum;
        byte[] page = [.. Enumerable.Repeat((byte)1, PageSize)];
        file.Write(wal.OffsetOf(1), [.. ModelFormat.FrameHeader(1, 0, Salt, page, ref checksum), .. page]);
        file.Write(wal.OffsetOf(2), [.. ModelFormat.FrameHeader(2, 2, Salt, page, ref checksum)[..8], .. new byte[16]]);
        var ledger = new CommitLedger();

        ledger.Open(Salt, 2, wal.ReadHeader(2), wal.ComputeChecksum(default, 2, page), new PageBitmap());

        Assert.True(ledger.EndsWithOpenCommit(new WalState(Salt, checksum, 2, 2)));
        Assert.False(ledger.EndsWithOpenCommit(new WalState(Salt, checksum ^ 1, 2, 2)));
    }

    [Fact]
    public void A_commit_that_fails_locally_is_reverted_before_the_writer_gets_the_error()
    {
        int reverted = 0;
        for (int seed = 1; seed <= Seeds / 4; seed++)
        {
            var world = new ModelWorld(seed, 512, hasOutsiders: false, history: null, hasFullDisk: true);
            Run(world);
            reverted += world.Reverted;
        }

        Assert.True(reverted > 0, "No commit failed.");
    }

    private static void Run(ModelWorld world)
    {
        for (int step = 0; step < 3000 && !world.IsOver; step++)
        {
            world.Step();
        }

        world.Settle();
    }

    // Reruns the seed with tracing enabled.
    private static string Replay(int seed, int pageSize, bool hasOutsiders)
    {
        List<string> history = [];
        Exception? failure = Record.Exception(() => Run(new ModelWorld(seed, pageSize, hasOutsiders, history)));
        return $"{failure?.Message}\n{string.Join('\n', history.TakeLast(120))}";
    }
}
