using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Simulation.Storage;
using Graft.Storage.Tests.SimulatedDisks;
using static Graft.Storage.Tests.Log.LogFixture;

namespace Graft.Storage.Tests.Log;

/// <summary>Runs a scripted history repeatedly, injecting a fault into each disk call in turn.</summary>
[Trait("Tier", "All")]
public sealed class LogCallSweepTests
{
    /// <summary>
    /// Cuts power at each call, and checks all or many subsets of the pending writes, both complete and torn.
    /// </summary>
    [Theory]
    [InlineData(JournalOrder.Ordered)]
    [InlineData(JournalOrder.Adversarial)]
    internal void Power_may_be_lost_in_any_call_with_any_subset_of_pending_writes(JournalOrder journal)
    {
        int outcomes = 0;
        long calls = ForEachDeath(journal, (driver, at) =>
        {
            foreach (Action<SimulatedDisk> crash in Survivals.Of(driver.Disk))
            {
                outcomes++;
                JudgeAfter(driver, crash, at);
            }
        });

        Assert.True(calls > 150, $"{calls} calls");
        Assert.True(outcomes > 5 * calls, $"{outcomes} outcomes of {calls} calls");
    }

    /// <summary>
    /// Kills the process at each call and restarts from the visible state, then cuts power and loses everything not
    /// fsynced.
    /// </summary>
    [Fact]
    public void A_process_may_die_in_any_call() =>
        ForEachDeath(JournalOrder.Ordered, (driver, at) => JudgeAfter(driver, disk => disk.Kill(), at));

    /// <summary>Injects EIO. The failed operation may have taken effect fully, partly or not at all.</summary>
    [Fact]
    public void Any_call_may_fail() => ForEachFault(null, DiskFault.Fail, (line, failure) =>
        {
            bool isChange =
                line.StartsWith("write", StringComparison.Ordinal)
                || line.StartsWith("flush", StringComparison.Ordinal);
            Assert.True(!isChange || failure is not null, $"{line}, but the log did not fail");
        });

    [Theory]
    [InlineData(DiskCall.CreateDirectory)]
    [InlineData(DiskCall.Open)]
    [InlineData(DiskCall.Create)]
    [InlineData(DiskCall.Rename)]
    [InlineData(DiskCall.FlushDirectory)]
    [InlineData(DiskCall.Lock)]
    [InlineData(DiskCall.ListFiles)]
    [InlineData(DiskCall.FileExists)]
    internal void Any_call_may_be_denied(DiskCall call) => ForEachFault(call, DiskFault.Deny, (_, _) => { });

    /// <summary>
    /// Lack of space for a new segment rejects writes until space is freed. Lack of space in preallocated storage is
    /// fatal.
    /// </summary>
    [Theory]
    [InlineData(DiskCall.CreateDirectory)]
    [InlineData(DiskCall.Create)]
    [InlineData(DiskCall.Rename)]
    [InlineData(DiskCall.Lock)]
    [InlineData(DiskCall.Write)]
    [InlineData(DiskCall.SetLength)]
    internal void Any_call_may_find_no_space(DiskCall call) => ForEachFault(call, DiskFault.NoSpace, (line, failure) =>
        {
            bool isForSegment =
                line.Contains("log/spare-", StringComparison.Ordinal)
                && (
                    line.StartsWith("create", StringComparison.Ordinal)
                    || line.Contains($" {Options.SegmentBytes} B", StringComparison.Ordinal)
                );
            bool isOfBatch = line.StartsWith("write log", StringComparison.Ordinal) && !isForSegment;
            Assert.True(!isForSegment || failure is null, $"{line}, and the log is over: {failure}");
            Assert.True(!isOfBatch || failure is not null, $"{line}, but the log did not fail");
        });

    [Fact]
    public void Any_read_may_be_short() =>
        ForEachFault(DiskCall.Read, DiskFault.ShortRead, (line, failure) =>
            Assert.True(failure is null, $"{line}: {failure}")
        );

    private static long ForEachDeath(JournalOrder journal, Action<LogDriver, string> judge)
    {
        for (long call = 1; ; call++)
        {
            LogDriver driver = Begin(journal);
            SimulatedDisk disk = driver.Disk;
            disk.DieAtCall(call);
            try
            {
                LogScript.Play(driver, () =>
                {
                    if (call > disk.CallCount)
                    {
                        disk.DieAtCall(call - disk.CallCount);
                    }
                });
                return call - 1;
            }
            catch (ProcessDiedException)
            {
                driver.Abandon();
                judge(driver, disk.TraceLines.Last());
            }
        }
    }

    private static void ForEachFault(DiskCall? call, DiskFault fault, Action<string, StorageFailedException?> law)
    {
        for (long nth = 1; ; nth++)
        {
            LogDriver driver = Begin(JournalOrder.Ordered);
            SimulatedDisk disk = driver.Disk;
            if (call is { } kind)
            {
                disk.FailCall(kind, nth, fault);
            }
            else
            {
                disk.FailCall(nth);
            }

            StorageFailedException? failure = null;
            try
            {
                LogScript.Play(driver);
            }
            catch (StorageFailedException failed)
            {
                failure = failed;
            }

            if (disk.Count(fault) == 0)
            {
                Assert.Null(failure);
                Assert.True(nth > 1 || call == DiskCall.SetLength || call == DiskCall.CreateDirectory, $"no {call}");
                return;
            }

            string line = disk.TraceLines.Single(made => made.EndsWith($": {fault}", StringComparison.Ordinal));
            law(line, failure);
            if (failure is not null && driver.Log is { } log)
            {
                // A failed log stays failed, even if the disk recovers.
                Assert.NotNull(log.Failure);
                Assert.Throws<StorageFailedException>(() =>
                    log.Stage(LogScript.Fill(G, write => write.HardState = default(HardState)))
                );
                Assert.Throws<StorageFailedException>(() => log.Flush());
            }

            driver.Abandon();
            foreach (
                Action<SimulatedDisk> crash in (Action<SimulatedDisk>[])
                    [
                        after => after.Kill(),
                        after => after.Crash(CrashMode.LoseAll),
                        after => after.Crash(CrashMode.KeepAll),
                        after => after.Crash(CrashMode.Random),
                    ]
            )
            {
                JudgeAfter(driver, crash, line);
            }
        }
    }

    private static LogDriver Begin(JournalOrder journal) =>
        new(
            new SimulatedDisk(new SeededRandom(5), new SimulatedDiskOptions { Journal = journal, TraceLines = 10_000 }),
            Options
        );

    // The recovered state must be correct, survive another power loss that drops everything not fsynced, and accept new
    // writes.
    private static void JudgeAfter(LogDriver driver, Action<SimulatedDisk> crash, string at)
    {
        SimulatedDisk after = driver.Disk.Fork();
        crash(after);
        LogDriver judge = driver.On(after);
        try
        {
            judge.Open();
            judge.Abandon();
            after.Crash(CrashMode.LoseAll);
            judge.Open();
            LogScript.Put(judge, G, write => write.Add(Entry(9, judge.Of(G).Last.Index.Value + 1)));
            judge.Close();
        }
        catch (InvariantViolationException violation)
        {
            string? powerLoss = after.TraceLines.FirstOrDefault(line =>
                line.StartsWith("power loss", StringComparison.Ordinal)
            );
            Assert.Fail($"{at}; {powerLoss}: {violation.Message}");
        }
    }
}
