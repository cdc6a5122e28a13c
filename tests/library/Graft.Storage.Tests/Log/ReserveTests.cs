using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage.Tests.Writer;
using Graft.Testing;
using static Graft.Storage.Tests.Log.LogFixture;

namespace Graft.Storage.Tests.Log;

/// <summary>
/// Tests the log's reserved space on a full disk. Here a segment has 64 KiB, and a vote uses about 400 bytes.
/// </summary>
public sealed class ReserveTests
{
    // Enough to fill ten segments.
    private const ulong ManyVotes = 1700;

    private static readonly TimeSpan Patience = HangLimit.Duration;
    private static readonly GroupId H = new(8);

    private readonly SimulatedDisk _disk = new(new SeededRandom(1));

    [Fact]
    public void Terms_and_votes_can_always_be_written_on_a_full_disk()
    {
        using WriteAheadLog log = Open(_disk);
        Fill(log);
        long used = _disk.UsedBytes;

        for (ulong term = 2; term <= ManyVotes; term++)
        {
            log.Commit(Vote(term % 2 == 0 ? G : H, term));
            KeepReserve(log);
        }

        Assert.InRange(_disk.UsedBytes, 0, used);
        Assert.Equal(StageOutcome.NoSpace, log.Stage(Entries(log, EntryKind.Command)));
    }

    [Fact]
    public void No_ops_fill_only_part_of_the_reserve_and_leave_space_for_votes()
    {
        using WriteAheadLog log = Open(_disk);
        Fill(log);
        int taken = 0;
        LogWrite write = Entries(log, EntryKind.NoOp);
        while (log.Stage(write) == StageOutcome.Staged)
        {
            log.Write();
            log.Flush();
            KeepReserve(log);
            taken++;
            write = Entries(log, EntryKind.NoOp);
        }

        // 64 bytes each, in five eighths of a segment.
        Assert.InRange(taken, 640, 1024);
        for (ulong term = 2; term <= ManyVotes; term++)
        {
            log.Commit(Vote(G, term));
            KeepReserve(log);
        }

        Assert.Equal(log.LastOf(G).Index.Value, (ulong)log.ReadAll(G, 1, log.LastOf(G).Index.Value).Count);
    }

    [Fact]
    public void A_start_on_a_full_disk_keeps_space_for_votes()
    {
        WriteAheadLog log = Open(_disk);
        Fill(log);
        ulong term = 2;
        for (int start = 0; start < 6; start++)
        {
            for (ulong last = term + (ManyVotes / 10); term < last; term++)
            {
                log.Commit(Vote(H, term));
                KeepReserve(log);
            }

            _disk.Crash(CrashMode.LoseAll);
            log = Open(_disk);
            Assert.True(log.IsProven);
            Assert.Equal(new Term(term - 1), log.Recovery.Groups.Single(static group => group.Id == H).HardState.Term);
        }

        log.Dispose();
    }

    [Fact]
    public void The_writer_keeps_the_reserve_ready_however_fast_votes_come()
    {
        WriteAheadLog log = Open(_disk);
        Fill(log);
        var told = new Told();
        using var writer = new LogWriter(log);
        for (int i = 1; i <= 300; i++)
        {
            writer.Submit(Entries(log, EntryKind.NoOp), told);
            Assert.Equal(i, told.AwaitDurable(i, Patience));
        }

        for (int i = 1; i <= (int)ManyVotes; i++)
        {
            writer.Submit(Vote(H, (ulong)i), told);
            Assert.Equal(300 + i, told.AwaitDurable(300 + i, Patience));
        }

        Assert.Empty(told.Failures);
    }

    [Fact]
    public void Space_that_is_freed_ends_the_use_of_the_reserve()
    {
        using WriteAheadLog log = Open(_disk);
        Fill(log);
        for (ulong term = 2; term <= ManyVotes / 3; term++)
        {
            log.Commit(Vote(G, term));
            KeepReserve(log);
        }

        log.Commit(Compaction(G, 1, log.LastOf(G).Index.Value));
        log.MaintainAll();

        Assert.False(log.IsOnReserve);
        log.Commit(Entries(log, EntryKind.Command));
    }

    // Mimics the writer's maintenance after each batch.
    private static void KeepReserve(WriteAheadLog log)
    {
        while (log.IsOnLastReserve && log.Maintain()) { }
    }

    /// <summary>Appends commands until the disk is full.</summary>
    private void Fill(WriteAheadLog log)
    {
        log.Append(G, term: 1, first: 1, last: 1);
        log.MaintainAll();
        _disk.QuotaBytes = _disk.UsedBytes;
        LogWrite write = Entries(log, EntryKind.Command);
        while (log.Stage(write) == StageOutcome.Staged)
        {
            log.Write();
            log.Flush();
            log.Maintain();
            write = Entries(log, EntryKind.Command);
        }
    }

    private static LogWrite Entries(WriteAheadLog log, EntryKind kind)
    {
        var write = new LogWrite();
        write.Begin(G);
        EntryId id = EntryId.Of(1, log.LastOf(G).Index.Value + 1);
        write.Add(StoredEntry.Born(id, kind, kind == EntryKind.Command ? new byte[2000] : default));
        return write;
    }

    private static LogWrite Vote(GroupId group, ulong term)
    {
        var write = new LogWrite();
        write.Begin(group);
        write.HardState = new HardState(new Term(term), new NodeId(2), LogIndex.Zero);
        return write;
    }
}
