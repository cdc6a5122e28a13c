using Graft.Consensus;
using Graft.Simulation.Storage;
using static Graft.Storage.Tests.Log.LogFixture;

namespace Graft.Storage.Tests.Log;

/// <summary>
/// Short histories that cover every kind of operation, for tests that inject a fault at each call or byte in turn.
/// </summary>
internal static class LogScript
{
    internal static readonly GroupId Other = new(8);

    internal static readonly GroupId Third = new(9);

    private static readonly GroupId Filler = new(20);

    /// <summary>
    /// Runs a first start, appends to several groups, a segment switch, a truncation, a compaction, a mark,
    /// maintenance, and clean and unclean stops.
    /// </summary>
    /// <param name="driver">A driver for an empty disk.</param>
    /// <param name="onKill">
    /// Called after the unclean stop, because killing the process clears its scheduled faults.
    /// </param>
    internal static void Play(LogDriver driver, Action? onKill = null)
    {
        driver.Open();
        for (ulong index = 1; index <= 12; index++)
        {
            Put(driver, G, write => write.Add(Entry(1, index, 7000)));
            Put(driver, Other, write => write.Add(Entry(1, index)));
        }

        Put(driver, G, write =>
        {
            write.TruncateAfter = new LogIndex(9);
            write.HardState = new HardState(new Term(2), new NodeId(1), new LogIndex(9));
            write.Add(Entry(2, 10));
        });
        driver.Mark();
        driver.Abandon();
        driver.Disk.Kill();
        onKill?.Invoke();

        driver.Open();
        Put(driver, G, write => write.Start = new LogStart(EntryId.Of(1, 9), new LogIndex(1), new byte[] { 1, 2, 3 }));
        while (driver.Maintain()) { }

        Put(driver, Other, write => write.IsRemoval = true);
        Put(driver, Other, write => write.Add(Entry(3, 1)));
        driver.Read(G, 10, 10, mayFail: false);
        driver.Close();
        driver.Open();
        Put(driver, G, write => write.Add(Entry(2, 11, 7000)));
        driver.Close();
    }

    /// <summary>
    /// Builds a small log of three live segments and a recycled one, which contains each kind of record once or twice.
    /// </summary>
    /// <remarks>The log is left open. Its last batch is acknowledged but not followed by a mark.</remarks>
    internal static void Grow(LogDriver driver)
    {
        driver.Open();
        Put(driver, G, write =>
        {
            write.HardState = new HardState(new Term(1), new NodeId(1), LogIndex.Zero, LogKind.Full);
            write.Add(Entry(1, 1));
            write.Add(StoredEntry.Born(EntryId.Of(1, 2), EntryKind.Membership, new byte[] { 4, 5, 6, 7 }));
        });
        Put(driver, Other, write => write.Add(Entry(1, 1, 40)));
        Put(driver, Other, write => write.Add(Entry(1, 2, 40)));
        FillSegment(driver);

        Put(driver, G, write =>
        {
            write.TruncateAfter = new LogIndex(1);
            write.HardState = new HardState(new Term(2), new NodeId(2), new LogIndex(1), LogKind.Full);
            write.Add(StoredEntry.Born(EntryId.Of(2, 2), EntryKind.NoOp, default));
            write.Add(Entry(2, 3) with { Payload = default, IsHeaderOnly = true });
        });
        Put(driver, Third, write =>
            write.Start = new LogStart(EntryId.Of(1, 5), new LogIndex(3), new byte[] { 1, 2, 3 })
        );
        Put(driver, Third, write => write.Add(Entry(2, 6, 30)));
        FillSegment(driver);

        ulong last = driver.Of(Filler).Last.Index.Value;
        for (ulong index = last + 1; index <= last + 5; index++)
        {
            Put(driver, Filler, write => write.Add(Entry(1, index, 8000)));
        }

        Put(driver, Filler, write => write.TruncateAfter = new LogIndex(last));

        // Live data in the newest segment is moved. After the second start, the file is reused under another number
        // with its old bytes.
        for (int start = 0; start < 2; start++)
        {
            driver.Abandon();
            driver.Disk.Kill();
            driver.Open();
            driver.Mark();
        }

        Put(driver, Other, write => write.IsRemoval = true);
        Put(driver, Other, write => write.Add(Entry(3, 1)));
        Put(driver, G, write => write.Start = new LogStart(EntryId.Of(1, 1), new LogIndex(0), new byte[] { 9 }));
        Put(driver, Third, write => write.Add(Entry(2, 7, 30)));
        driver.Mark();
        Put(driver, G, write =>
        {
            write.HardState = new HardState(new Term(3), null, new LogIndex(2), LogKind.Full);
            write.Add(Entry(3, 4, 24));
        });
        Put(driver, Third, write => write.Add(Entry(3, 8)));
    }

    /// <summary>Makes one write durable, in as many batches as it needs.</summary>
    /// <remarks>If the log is out of space, runs maintenance and retries once.</remarks>
    internal static void Put(LogDriver driver, GroupId group, Action<LogWrite> fill)
    {
        LogWrite write = Fill(group, fill);
        bool wasRefused = false;
        while (driver.Stage(write) is var outcome && outcome != StageOutcome.Staged)
        {
            if (outcome == StageOutcome.NoSpace)
            {
                Assert.False(wasRefused, "rejected again for lack of space, although space was available");
                wasRefused = true;
                driver.Maintain();
            }

            if (driver.Log!.HasStaged)
            {
                driver.Write();
                driver.Flush();
            }
        }

        driver.Write();
        driver.Flush();
    }

    internal static LogWrite Fill(GroupId group, Action<LogWrite> fill)
    {
        var write = new LogWrite();
        write.Begin(group);
        fill(write);
        return write;
    }

    // Appends large entries until a new segment starts, which keeps the number of records small.
    private static void FillSegment(LogDriver driver)
    {
        int before = SegmentCount(driver);
        while (SegmentCount(driver) == before)
        {
            Put(driver, Filler, write => write.Add(Entry(1, driver.Of(Filler).Last.Index.Value + 1, 8000)));
        }
    }

    private static int SegmentCount(LogDriver driver) =>
        driver.Disk.VisibleFiles.Count(path => path.EndsWith(".log", StringComparison.Ordinal));
}
