using System.Globalization;
using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage;

namespace Graft.Simulation.Storage;

/// <summary>
/// Simulates a write-ahead log on a faulty disk for one seed, and checks every step against a reference model.
/// </summary>
/// <remarks>docs/internals/storage-testing.md describes the scenarios and the checks.</remarks>
internal sealed partial class LogWorld
{
    private readonly LogWorldOptions _options;
    private readonly Action<string>? _trace;
    private readonly SeededRandom _acts;
    private readonly SeededRandom _faults;
    private readonly SimulatedDisk _disk;
    private readonly LogDriver _driver;
    private readonly LogWriteSource _source;

    private long _steps;
    private bool _startsUnproven;
    private long _crashes;
    private long _damages;
    private ulong _digest = 14695981039346656037;

    private LogWorld(ulong seed, LogRunSettings settings)
    {
        var random = new SeededRandom(seed);
        _options = new LogWorldOptions(random.Fork(), settings);
        _trace = settings.Trace;
        _acts = random.Fork();
        _faults = random.Fork();
        _disk = new SimulatedDisk(random.Fork(), _options.Disk);
        _driver = new LogDriver(_disk, _options.Log);
        _source = new LogWriteSource(_acts, _options, _driver);
        if (_options.ShortReads > 0)
        {
            _disk.SetRate(DiskCall.Read, DiskFault.ShortRead, _options.ShortReads);
        }

        if (_options.Stalls > 0)
        {
            _disk.WhileStalled = _driver.CheckStalled;
            foreach (DiskCall call in (ReadOnlySpan<DiskCall>)[DiskCall.Write, DiskCall.Flush, DiskCall.FlushDirectory])
            {
                _disk.SetRate(call, DiskFault.Stall, _options.Stalls);
            }
        }
    }

    /// <summary>Runs one seed to completion, or until the first violation.</summary>
    public static LogSeedReport Run(ulong seed, LogRunSettings settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        var world = new LogWorld(seed, settings);
        (string? failure, string? where) = (null, null);
        try
        {
            world.Play();
        }
        catch (StorageRefusedException refused) when (world._driver.IsCorrupted && world._driver.IsIdentityLost())
        {
            // The log's identity is lost. The node would rejoin as a new one, so this history ends here.
            world.Trace($"run ends because the node identity is lost: {refused.Message}");
        }
        catch (InvariantViolationException violation)
        {
            (failure, where) = (violation.Message, violation.StackTrace);
        }
#pragma warning disable CA1031 // Any exception fails this seed only.
        catch (Exception crash)
#pragma warning restore CA1031
        {
            (failure, where) = ($"{crash.GetType().Name}: {crash.Message}", crash.StackTrace);
        }

        if (failure is not null && settings.Trace is not null)
        {
            where = $"{where}\n  last disk calls:\n    {string.Join("\n    ", world._disk.TraceLines)}";
        }

        world.Trace(failure is null ? "run passed" : $"FAILED {failure}");
        return new LogSeedReport
        {
            Seed = seed,
            Options = world._options.ToString(),
            Steps = world._steps,
            Calls = world._disk.CallCount,
            Crashes = world._crashes,
            Acknowledged = world._driver.Acknowledged,
            Damages = world._damages,
            Losses = world._driver.Losses,
            Digest = world._digest,
            Failure = failure,
            Where = where,
        };
    }

    private void Play()
    {
        while (_steps < _options.Steps)
        {
            _steps++;
            Step();
        }

        // With a reliable disk, free space and no more faults, the log must open, report its content and accept writes,
        // regardless of earlier faults.
        Trace("final restart");
        _disk.StopFaults();
        _disk.QuotaBytes = null;
        if (_driver.Log is not null)
        {
            EndProcess(isPowerLost: _faults.Chance(500));
        }

        _driver.Open();
        CheckSpace();
        CommitOne();
        _driver.Close();
        _driver.Open();
        CheckReads(4);
    }

    private void Step()
    {
        if (_driver.Log is null)
        {
            TryOpen();
            return;
        }

        try
        {
            PlanFault();
            Act();
        }
        catch (ProcessDiedException)
        {
            Trace("died during a disk call");
            EndProcess(isPowerLost: _faults.Chance(700));
        }
        catch (StorageFailedException failed)
        {
            LogDriver.Require(
                _options.FailsCalls || _options.Rots || _options.FalseWrites,
                $"storage failed on a disk without faults: {failed.Message}"
            );
            Trace($"storage failed: {failed.Operation} {failed.Path}");
            if (_driver.Log is not null)
            {
                CheckStaysFailed();
            }

            EndProcess(isPowerLost: _faults.Chance(400));
        }
    }

    private void TryOpen()
    {
        try
        {
            // Crash during recovery, possibly repeatedly.
            if (_options.DiesInCalls && _faults.Chance(_startsUnproven ? 800 : 300))
            {
                _disk.DieAtCall(_faults.Next(1, _faults.Chance(700) ? 40 : 400));
            }
            else if (_options.FailsCalls && _faults.Chance(300))
            {
                _disk.FailCall(_faults.Next(1, 60));
            }

            _driver.Open();
            Trace(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"opened, incarnation {_driver.Log!.Incarnation}, batch {_driver.Log.DurableBatch}: "
                        + $"{string.Join(' ', _driver.Log.Recovery.Notes)}"
                )
            );
            if (_options.FillsDisk && _faults.Chance(500))
            {
                _disk.QuotaBytes = null;
            }
        }
        catch (ProcessDiedException)
        {
            Trace("died during recovery");
            EndProcess(isPowerLost: _faults.Chance(700));
        }
        catch (StorageFailedException failed)
        {
            LogDriver.Require(
                _options.FailsCalls || _options.FillsDisk,
                $"opening the log failed on a disk without faults: {failed.Message}"
            );
            Trace($"opening the log failed: {failed.Operation} {failed.Path}");
            EndProcess(isPowerLost: _faults.Chance(700));
            if (failed.InnerException is DiskException { Error: DiskError.NoSpace })
            {
                _disk.QuotaBytes = null;
            }
        }
    }

    private void Act()
    {
        if (_faults.Chance(_options.Ends))
        {
            End();
            return;
        }

        if (_options.Maintains > 0 && _acts.Chance(_options.Maintains))
        {
            int rounds = _acts.Next(1, 5);
            while (rounds-- > 0 && _driver.Maintain()) { }

            return;
        }

        if (_options.FillsDisk && _faults.Chance(30))
        {
            _disk.QuotaBytes = _disk.QuotaBytes is null
                ? _disk.UsedBytes + _faults.Next(0, (int)_options.Log.SegmentBytes * 2)
                : null;
            Trace(_disk.QuotaBytes is null ? "disk quota removed" : "disk quota set, so the disk will fill up");
        }

        switch (_acts.Next(0, 9))
        {
            case 0:
                CheckReads(_acts.Next(1, 4));
                break;
            case 1 when _driver.Log!.WantsMark:
                _driver.Mark();
                break;
            default:
                Batch();
                break;
        }
    }

    // A batch can span several groups, and a write can span several batches.
    private void Batch()
    {
        int writes = _acts.Next(1, _options.BatchWrites);
        for (int i = 0; i < writes; i++)
        {
            LogWrite write = _source.Next();
            Trace(LogWriteSource.Describe(write));
            if (!TryStage(write))
            {
                return;
            }

            // Read staged entries back before they are written.
            if (_acts.Chance(50))
            {
                CheckReads(1);
            }
        }

        if (_faults.Chance(_options.Ends / 2))
        {
            Trace("crashes with a batch staged");
            EndProcess(isPowerLost: _faults.Chance(600));
            return;
        }

        WriteAndFlush(takesMore: _options.Overlaps > 0 && _faults.Chance(_options.Overlaps));
    }

    private bool TryStage(LogWrite write)
    {
        bool isHealed = false;
        while (true)
        {
            StageOutcome outcome = _driver.Stage(write);
            if (outcome == StageOutcome.Staged)
            {
                return true;
            }

            if (outcome == StageOutcome.NoSpace)
            {
                // After hitting a full disk, the log rejects writes until maintenance finds free space again.
                LogDriver.Require(!isHealed, "the log reported a full disk, although the disk has no quota");
                Trace("disk is full");
                if (_driver.Log!.HasStaged)
                {
                    WriteAndFlush();
                }

                // Either restart on the full disk, or free up space and continue the same write.
                if (_faults.Chance(300))
                {
                    EndProcess(isPowerLost: _faults.Chance(500));
                    return false;
                }

                _disk.QuotaBytes = null;
                _driver.Maintain();
                isHealed = true;
                continue;
            }

            if (!WriteAndFlush())
            {
                return false;
            }
        }
    }

    private bool WriteAndFlush(bool takesMore = false)
    {
        _driver.Write();
        LogWrite? waiting = takesMore ? StageConcurrently() : null;
        if (_faults.Chance(_options.Ends / 3))
        {
            Trace("crashes between write and flush");
            EndProcess(isPowerLost: _faults.Chance(500), isInFlight: true);
            return false;
        }

        FlushToken token = _driver.Flush();
        Mix(token.Batch);
        return waiting is null || TryStage(waiting);
    }

    // Stages writes for the next batch while the disk is busy. Returns the first write that must wait for the disk.
    private LogWrite? StageConcurrently()
    {
        for (int left = _acts.Next(1, _options.BatchWrites); left > 0; left--)
        {
            LogWrite write = _source.Next();
            Trace($"staged during the disk write: {LogWriteSource.Describe(write)}");
            if (_driver.Stage(write) != StageOutcome.Staged)
            {
                return write;
            }

            CheckReads(1);
        }

        return null;
    }

    private void CommitOne()
    {
        LogWrite write = _source.Next();
        Trace(LogWriteSource.Describe(write));
        while (_driver.Stage(write) != StageOutcome.Staged)
        {
            _driver.Write();
            _driver.Flush();
        }

        _driver.Write();
        _driver.Flush();
    }

    private void CheckStaysFailed()
    {
        WriteAheadLog log = _driver.Log!;
        LogDriver.Require(log.Failure is not null, "a disk call failed, but the log reports no failure");
        LogWrite write = _source.Next();
        try
        {
            log.Stage(write);
            LogDriver.Require(false, "a failed log must reject further writes");
        }
        catch (StorageFailedException) { }

        try
        {
            log.Flush();
            LogDriver.Require(false, "a failed log must reject further flushes");
        }
        catch (StorageFailedException) { }
    }

    private void CheckReads(int count)
    {
        for (int i = 0; i < count; i++)
        {
            GroupId group = _source.PickGroup();
            GroupState state = _driver.Of(group);
            ulong last = state.Last.Index.Value;
            ulong start = state.Start.At.Index.Value;
            ulong first = _acts.Chance(700)
                ? start + 1 + _acts.NextBelow(Math.Max(1, last - start))
                : _acts.NextBelow(last + 3);
            _driver.Read(group, first, first + _acts.NextBelow(20), mayFail: _options.FailsCalls);
        }
    }

    // Compacted entries must free their space. The bound allows for live data, segments that are half full at worst,
    // and a few spares.
    private void CheckSpace()
    {
        if (_options.Maintains == 0)
        {
            return;
        }

        for (int rounds = 0; _driver.Maintain(); rounds++)
        {
            LogDriver.Require(rounds < 10_000, "log maintenance must eventually finish");
        }

        // Space freed by this write is only reclaimed by the next one.
        long live = LiveBytes();
        CommitOne();
        live = Math.Max(live, LiveBytes());
        long bound = (8 * live) + (10 * _options.Log.SegmentBytes);
        LogDriver.Require(
            _driver.Log!.DiskBytes <= bound,
            $"the log must reclaim disk space, but uses {_driver.Log.DiskBytes} bytes for {live} bytes of live entries"
        );
    }

    private long LiveBytes()
    {
        long live = 0;
        foreach (GroupState group in _driver.Live.Values)
        {
            for (ulong index = group.Start.At.Index.Value + 1; index <= group.Last.Index.Value; index++)
            {
                live += 128 + group.At(index).Payload.Length;
            }
        }

        return live;
    }

    private void Trace(string message)
    {
        Mix((ulong)_disk.CallCount);
        Mix((ulong)message.Length);
        _trace?.Invoke(string.Create(CultureInfo.InvariantCulture, $"{_steps, 5} {_disk.CallCount, 6}  {message}"));
    }

    private void Mix(ulong value) => _digest = unchecked((_digest ^ value) * 1099511628211);
}
