using System.Globalization;
using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Simulation.Storage;
using Graft.Testing;
using static Graft.Storage.Tests.Log.LogFixture;

namespace Graft.Storage.Tests.Log;

/// <summary>Corrupts each byte of a small log in turn, and tears its last write at each byte.</summary>
/// <remarks>
/// GRAFT_SWEEP_BITS (default 1, at most 8) sets how many bits of each byte are flipped in turn. A full sweep takes
/// several minutes.
/// </remarks>
[Trait("Tier", "All")]
public sealed class LogByteSweepTests
{
    // Bytes inside a large payload are equivalent, so only a sample of them is flipped.
    private const int SmallBytes = 128;
    private const int StrideInLarge = 97;

    // Only --long flips all of the chosen bytes. The other strides still hit every 8-byte field.
    private static readonly int Stride = TestTier.Size(quick: 5, all: 3, soak: 1);

    private static readonly int BitsPerByte = int.TryParse(
        Environment.GetEnvironmentVariable("GRAFT_SWEEP_BITS"),
        NumberStyles.None,
        CultureInfo.InvariantCulture,
        out int bits
    )
        ? Math.Clamp(bits, 1, 8)
        : 1;

    /// <summary>No acknowledged data is silently corrupted or lost, because a mark follows the last batch.</summary>
    [Fact]
    public void A_bit_flip_anywhere_in_a_closed_log_is_repaired_or_reported()
    {
        LogDriver driver = Begin();
        driver.Close();
        (int flips, int harmless, int losses) = FlipAll(driver, isMarked: true, _ => true);

        Assert.True(flips > 2000 / Stride, $"{flips} flips");
        Assert.True(harmless > 0 && losses > flips / 4, $"{harmless} without effect, {losses} cost entries");
    }

    /// <summary>Without the mark, only the last batch may be mistaken for an unacknowledged one.</summary>
    [Fact]
    public void A_bit_flip_in_a_crashed_log_silently_loses_at_most_the_last_batch()
    {
        LogDriver driver = Begin();
        driver.Abandon();
        driver.Disk.Crash(CrashMode.LoseAll);
        string newest = Segments(driver.Disk)[^1];
        FlipAll(driver, isMarked: false, path => path == newest);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_last_write_that_ends_at_any_byte_was_never_acknowledged_or_is_whole(bool isRecycled)
    {
        LogDriver driver = Begin();
        SimulatedDisk before = driver.Disk.Fork();
        foreach (GroupId group in (GroupId[])[G, LogScript.Other, LogScript.Third])
        {
            LogWrite write = LogScript.Fill(group, filled =>
            {
                ulong last = driver.Of(group).Last.Index.Value;
                filled.HardState = new HardState(new Term(7), new NodeId(3), new LogIndex(1));
                filled.Add(Entry(7, last + 1, 100));
                filled.Add(Entry(7, last + 2));
            });
            Assert.Equal(StageOutcome.Staged, driver.Stage(write));
        }

        driver.Write();
        PendingItem batch = driver.Disk.Pending.Last(item => item.Kind == PendingKind.Data);
        string path = Segments(driver.Disk)[^1];
        byte[] written = driver.Disk.ReadVisible(path).AsSpan((int)batch.Offset, (int)batch.Bytes).ToArray();
        byte[] old = before.ReadVisible(path)[(int)batch.Offset..];
        Assert.True(
            old.AsSpan(0, written.Length).ContainsAnyExcept((byte)0),
            "the segment should have been used before"
        );
        if (!isRecycled)
        {
            old.AsSpan().Clear();
        }

        driver.Abandon();
        int torn = 0;
        for (int cut = written.Length % Stride; cut <= written.Length; cut += Stride)
        {
            // Either only the front or only the back of the write reached the disk.
            foreach (bool isFront in (bool[])[true, false])
            {
                SimulatedDisk after = before.Fork();
                after.Kill();
                byte[] mixed = [.. old];
                (isFront ? written.AsSpan(0, cut) : written.AsSpan(cut)).CopyTo(mixed.AsSpan(isFront ? 0 : cut));
                using (IDiskFile file = after.Open(path, DiskAccess.ReadWrite))
                {
                    file.Write(mixed, batch.Offset);
                    file.Flush();
                }

                LogDriver judge = driver.On(after);
                Judge(judge, $"{(isFront ? "front" : "back")} of {cut}");

                // Over a zeroed area, the write is complete even without its trailing zeros.
                bool isWhole = mixed.AsSpan(0, written.Length).SequenceEqual(written);
                Assert.Equal(isWhole ? driver.Of(G).Last : EntryId.Of(3, 4), judge.Log!.LastOf(G));
                bool isSaid = judge.Log.Recovery.Notes.Any(note =>
                    note.Contains("cut short by a crash", StringComparison.Ordinal)
                );
                Assert.False(isWhole && isSaid);
                Assert.True(
                    isWhole || isSaid || !isFront || cut < RecordHeader.Size,
                    $"a torn end after {cut} bytes isn't said"
                );
                torn += isSaid ? 1 : 0;
            }
        }

        Assert.True(
            torn > written.Length / Stride,
            $"Only {torn} torn writes of {written.Length} bytes were reported."
        );
    }

    /// <summary>
    /// Simulates a faulty disk that loses a durable tail. The remaining data must be correct, and opening must succeed.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_newest_segment_truncated_at_any_sector_returns_no_wrong_data(bool isRecycled)
    {
        LogDriver driver = Begin();
        driver.Close();
        string path = Segments(driver.Disk)[^1];
        byte[] whole = driver.Disk.ReadVisible(path);
        for (int cut = 0; cut < whole.Length; cut += 512)
        {
            SimulatedDisk after = driver.Disk.Fork();
            for (int at = cut; at < whole.Length; at += 512)
            {
                after.LoseSector(path, at, isRecycled ? LostSectorContent.Old : LostSectorContent.Zeros);
            }

            LogDriver judge = driver.On(after);
            judge.IsCorrupted = true;
            Judge(judge, $"the end from {cut} on is lost");
        }
    }

    private static LogDriver Begin()
    {
        var driver = new LogDriver(new SimulatedDisk(new SeededRandom(5)), Options);
        LogScript.Grow(driver);
        Assert.True(Segments(driver.Disk).Length >= 3);
        return driver;
    }

    private static string[] Segments(SimulatedDisk disk) =>
        [.. disk.VisibleFiles.Where(path => path.EndsWith(".log", StringComparison.Ordinal))];

    private static (int Flips, int Harmless, int Losses) FlipAll(
        LogDriver driver,
        bool isMarked,
        Func<string, bool> isMeant
    )
    {
        (int flips, int harmless, int losses) = (0, 0, 0);
        foreach (string path in driver.Disk.DurableFiles.Where(path => path != "lock" && isMeant(path)))
        {
            byte[] bytes = driver.Disk.ReadDurable(path);
            foreach (int at in Places(bytes).Where(static (_, index) => index % Stride == 0))
            {
                // Flip one bit, varying with the offset, and occasionally four bits of a byte.
                for (int i = 0; i < BitsPerByte; i++)
                {
                    int mask = at % 16 == 0 && i == 0 ? 0xA5 : 1 << ((at + i) % 8);
                    SimulatedDisk after = driver.Disk.Fork();
                    for (int bit = 0; bit < 8; bit++)
                    {
                        if ((mask >> bit & 1) != 0)
                        {
                            after.FlipBit(path, at, bit);
                        }
                    }

                    flips++;
                    LogDriver judge = driver.On(after);
                    judge.IsCorrupted = true;
                    Judge(judge, $"{path} @{at} ^ {mask:x2}");
                    bool isLost = judge.Live.Values.Any(group => group.Lost is not null);
                    losses += isLost ? 1 : 0;
                    harmless += judge.Log!.Recovery.Notes.IsEmpty ? 1 : 0;
                    if (isMarked)
                    {
                        RequireSaid(driver, judge, $"{path} @{at} ^ {mask:x2}");
                    }
                }
            }
        }

        return (flips, harmless, losses);
    }

    // Stricter than the check for multiple faults: every group is either intact or reported as having lost data.
    private static void RequireSaid(LogDriver driver, LogDriver judge, string where)
    {
        foreach ((ulong id, GroupState state) in driver.Live)
        {
            if (!judge.Live.TryGetValue(id, out GroupState? found))
            {
                Assert.True(judge.Log!.Recovery.MayLackGroups, $"{where}: g{id} is gone");
            }
            else if (found.Lost is null)
            {
                Assert.True(
                    LogCompare.Differ(state, found) is null,
                    $"{where}: g{id} {LogCompare.Differ(state, found)}"
                );
            }
            else
            {
                Assert.True(
                    found.Lost.HighestAcknowledged is not { } highest || highest.IsAtLeastAsUpToDateAs(state.Last),
                    $"{where}: g{id} reports acknowledgments up to {found.Lost}, but acknowledged up to {state.Last}"
                );
            }
        }
    }

    private static void Judge(LogDriver judge, string where)
    {
        try
        {
            judge.Open();
        }
        catch (Exception failure)
            when (failure is InvariantViolationException or StorageFailedException or StorageRefusedException)
        {
            Assert.Fail($"{where}: {failure.Message}");
        }
    }

    // Yields every offset outside large payloads and runs of zeros, and a sample of those inside.
    private static IEnumerable<int> Places(byte[] bytes)
    {
        bool[] isSparse = new bool[bytes.Length];
        for (int at = 0; at < bytes.Length; )
        {
            int zeros = bytes.AsSpan(at).IndexOfAnyExcept((byte)0);
            int end = zeros < 0 ? bytes.Length : at + zeros;
            if (end - at > SmallBytes)
            {
                isSparse.AsSpan(at, end - at).Fill(true);
            }

            at = end + 1;
        }

        foreach (int record in Fuzzing.HostileLog.Records(bytes))
        {
            int length = (int)RecordHeader.Read(bytes.AsSpan(record)).Length;
            if (length > SmallBytes && RecordHeader.Read(bytes.AsSpan(record)).Kind == RecordKind.Command)
            {
                isSparse.AsSpan(record + RecordHeader.Size + 16, length - 32).Fill(true);
            }
        }

        for (int at = 0; at < bytes.Length; at++)
        {
            if (!isSparse[at] || at % StrideInLarge == 0)
            {
                yield return at;
            }
        }
    }
}
