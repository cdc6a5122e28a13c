using System.Globalization;
using Graft.Storage;

namespace Graft.Simulation.Disks;

/// <summary><content>Fault injection, call counting and space accounting.</content></summary>
internal sealed partial class SimulatedDisk
{
    private static readonly int CallKinds = Enum.GetValues<DiskCall>().Length;
    private static readonly int FaultKinds = Enum.GetValues<DiskFault>().Length;

    private readonly long[] _calls = new long[CallKinds];
    private readonly long[] _injected = new long[FaultKinds];
    private readonly int[] _rates = new int[CallKinds * FaultKinds];
    private readonly List<(DiskCall? Call, long At, DiskFault Fault)> _plans = [];
    private readonly SortedSet<string> _denied = new(StringComparer.Ordinal);
    private readonly Queue<string> _trace = [];

    private bool _hasRates;
    private bool _hasDied;
    private long _deathAt;

    /// <summary>
    /// Whether to simulate a device without write barriers, on which every flush succeeds but nothing becomes durable.
    /// </summary>
    /// <remarks>Pending changes stay pending, and the first flush after this mode ends makes them durable.</remarks>
    public bool FlushesLie { get; set; }

    /// <summary>
    /// The capacity in bytes, or null for no limit. Raising the quota frees up a full disk. Lowering it deletes
    /// nothing.
    /// </summary>
    public long? QuotaBytes { get; set; }

    /// <summary>
    /// The bytes counted against the quota: <see cref="BytesPerName"/> for each file and directory, plus each written
    /// byte once. Overwrites and holes are free. <see cref="IDiskFile.SetLength"/> reserves no space, and only requires
    /// that the disk isn't full. A deleted file counts until it is closed.
    /// </summary>
    public long UsedBytes
    {
        get
        {
            long used = 0;
            foreach (DirectoryNode? node in _directories)
            {
                used += node is null || node.Id == Root ? 0 : BytesPerName;
            }

            foreach (Inode? inode in _inodes)
            {
                used += inode is { OccupiesSpace: true } ? BytesPerName + inode.Cache.Written.Total : 0;
            }

            return used;
        }
    }

    /// <summary>
    /// A callback that runs while a call is stalled (<see cref="DiskFault.Stall"/>). The callback may use the disk, as
    /// other threads would, or inspect a <see cref="Fork"/> that loses power at that point. Forks don't inherit this
    /// callback.
    /// </summary>
    public Action? WhileStalled { get; set; }

    /// <summary>
    /// The total number of calls so far. The arguments of <see cref="DieAtCall"/> and <see cref="FailCall(long)"/>
    /// count from here.
    /// </summary>
    public long CallCount { get; private set; }

    /// <summary>The number of calls that failed with an I/O error, and of flushes that failed at all.</summary>
    internal (long Errors, long Flushes) Failures { get; private set; }

    /// <summary>The most recent calls and faults, one per line. Empty unless enabled in the options.</summary>
    public IReadOnlyCollection<string> TraceLines => _trace;

    /// <summary>
    /// Whether the process has died in a call (<see cref="DieAtCall"/>), and the disk has not been crashed or killed
    /// since.
    /// </summary>
    public bool HasDied => _hasDied;

    /// <summary>Returns the number of calls of this kind.</summary>
    public long Count(DiskCall call) => _calls[(int)call];

    /// <summary>Returns the number of times this fault was injected.</summary>
    public long Count(DiskFault fault) => _injected[(int)fault];

    /// <summary>Sets the rate, per thousand calls of this kind, at which a fault is injected.</summary>
    public void SetRate(DiskCall call, DiskFault fault, int perMille)
    {
        CheckApplies(call, fault);
        _rates[((int)call * FaultKinds) + (int)fault] = perMille;
        _hasRates = Array.Exists(_rates, rate => rate > 0);
    }

    /// <summary>
    /// Injects a fault into the <paramref name="nth"/> call of this kind from now, where 1 is the next.
    /// </summary>
    public void FailCall(DiskCall call, long nth, DiskFault fault = DiskFault.Fail)
    {
        CheckApplies(call, fault);
        ArgumentOutOfRangeException.ThrowIfLessThan(nth, 1);
        _plans.Add((call, _calls[(int)call] + nth, fault));
    }

    /// <summary>Fails the <paramref name="nth"/> call of any kind from now, where 1 is the next.</summary>
    public void FailCall(long nth)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(nth, 1);
        _plans.Add((null, CallCount + nth, DiskFault.Fail));
    }

    /// <summary>
    /// Makes the process die in the <paramref name="nth"/> call from now. That call and all later ones throw
    /// <see cref="ProcessDiedException"/> until <see cref="Crash"/> or <see cref="Kill"/>.
    /// </summary>
    /// <remarks>
    /// A call that changes the disk still reaches the cache and is pending. A flush has no effect. Trying every call,
    /// each followed by a crash, therefore covers every state that a power loss during or between calls can leave.
    /// </remarks>
    public void DieAtCall(long nth)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(nth, 1);
        _deathAt = CallCount + nth;
    }

    /// <summary>
    /// Makes the process die now, between calls. All later calls throw <see cref="ProcessDiedException"/> until
    /// <see cref="Crash"/> or <see cref="Kill"/>.
    /// </summary>
    public void Die() => _hasDied = true;

    /// <summary>Denies every call that names this path, until <see cref="Allow"/> is called.</summary>
    public void Deny(string path) => _denied.Add(path);

    /// <summary>Reverses <see cref="Deny"/>.</summary>
    public void Allow(string path) => _denied.Remove(path);

    /// <summary>
    /// Stops all fault injection: rates, scheduled faults, denials, lying flushes and any scheduled death. Existing
    /// corruption and the quota remain.
    /// </summary>
    public void StopFaults()
    {
        Array.Clear(_rates);
        _hasRates = false;
        _plans.Clear();
        _denied.Clear();
        FlushesLie = false;
        _deathAt = 0;
    }

    private static void CheckApplies(DiskCall call, DiskFault fault)
    {
        bool isOfFile = call is DiskCall.Read or DiskCall.Write or DiskCall.Flush or DiskCall.SetLength;
        bool applies = fault switch
        {
            DiskFault.None => false,
            DiskFault.Fail => true,
            DiskFault.Deny => !isOfFile,
            DiskFault.NoSpace => call
                is DiskCall.CreateDirectory
                    or DiskCall.Create
                    or DiskCall.Rename
                    or DiskCall.Lock
                    or DiskCall.Write
                    or DiskCall.SetLength,
            DiskFault.LostWrite or DiskFault.MisdirectedWrite => call == DiskCall.Write,
            DiskFault.Stall => call is DiskCall.Write or DiskCall.Flush or DiskCall.FlushDirectory,
            DiskFault.LyingFlush => call is DiskCall.Flush or DiskCall.FlushDirectory,
            DiskFault.ShortRead
            or DiskFault.StaleRead
            or DiskFault.BitRot
            or DiskFault.LatentError
            or DiskFault.LostSector => call == DiskCall.Read,
        };
        if (!applies)
        {
            throw new ArgumentException($"The fault {fault} can't be injected into a {call} call.", nameof(fault));
        }
    }

    /// <summary>Counts a call and selects its fault.</summary>
    private DiskFault Begin(DiskCall call, string path, string newPath = "", long offset = -1, long bytes = -1)
    {
        if (_hasDied)
        {
            throw new ProcessDiedException();
        }

        CallCount++;
        _calls[(int)call]++;
        _hasDied = CallCount == _deathAt;
        DiskFault fault =
            _denied.Count > 0 && (_denied.Contains(path) || _denied.Contains(newPath)) && !IsOfFile(call)
                ? DiskFault.Deny
                : Choose(call);
        _injected[(int)fault]++;
        if (_options.TraceLines > 0)
        {
            Record(call, path, newPath, offset, bytes, fault);
        }

        if (fault == DiskFault.Stall)
        {
            fault = DiskFault.None;
            if (!_hasDied)
            {
                WhileStalled?.Invoke();
            }
        }

        bool changesTheCache =
            call
            is not (
                DiskCall.Read
                or DiskCall.Flush
                or DiskCall.FlushDirectory
                or DiskCall.ListFiles
                or DiskCall.ListDirectories
                or DiskCall.FileExists
                or DiskCall.Open
                or DiskCall.Lock
            );
        if (_hasDied && !changesTheCache)
        {
            throw new ProcessDiedException();
        }

        return fault;
    }

    private void End(DiskCall call, string path, DiskFault fault)
    {
        if (_hasDied)
        {
            throw new ProcessDiedException();
        }

        switch (fault)
        {
            case DiskFault.Fail:
                throw Failure(DiskError.Failed, call, path, "input/output error");
            case DiskFault.Deny:
                throw Failure(DiskError.Denied, call, path, "permission denied");
            case DiskFault.NoSpace:
                throw Failure(DiskError.NoSpace, call, path, "no space left on device");
        }
    }

    // The effect of a failed call is unknown, so half of them take effect.
    private bool ActsBeforeFailing(DiskFault fault) =>
        fault == DiskFault.None || (fault == DiskFault.Fail && _faults.Chance(500));

    private static bool IsOfFile(DiskCall call) =>
        call is DiskCall.Read or DiskCall.Write or DiskCall.Flush or DiskCall.SetLength;

    private DiskFault Choose(DiskCall call)
    {
        for (int i = 0; i < _plans.Count; i++)
        {
            (DiskCall? planned, long at, DiskFault fault) = _plans[i];
            if ((planned is null && at == CallCount) || (planned == call && at == _calls[(int)call]))
            {
                _plans.RemoveAt(i);
                return fault;
            }
        }

        for (int fault = 0; _hasRates && fault < FaultKinds; fault++)
        {
            int rate = _rates[((int)call * FaultKinds) + fault];
            if (rate > 0 && _faults.Chance(rate))
            {
                return (DiskFault)fault;
            }
        }

        return DiskFault.None;
    }

    private void EnsureSpace(long bytes, DiskCall call, string path)
    {
        if (QuotaBytes is { } quota && quota - UsedBytes < bytes)
        {
            throw Failure(DiskError.NoSpace, call, path, "no space left on device");
        }
    }

    /// <summary>Returns how many of the leading bytes fit within the quota.</summary>
    private int Fitting(Inode inode, int length, long offset)
    {
        if (QuotaBytes is not { } quota)
        {
            return length;
        }

        long free = Math.Max(0, quota - UsedBytes);
        RangeSet written = inode.Cache.Written;
        (int fits, int tooMany) = (0, length + 1);
        while (tooMany - fits > 1)
        {
            int middle = fits + ((tooMany - fits) / 2);
            (fits, tooMany) =
                middle - written.CountIn(offset, offset + middle) <= free ? (middle, tooMany) : (fits, middle);
        }

        return fits;
    }

    private DiskException Failure(DiskError error, DiskCall call, string path, string reason)
    {
        Failures = (
            Failures.Errors + (error == DiskError.Failed ? 1 : 0),
            Failures.Flushes + (call is DiskCall.Flush or DiskCall.FlushDirectory ? 1 : 0)
        );
        string operation = call switch
        {
            DiskCall.CreateDirectory => "create directory",
            DiskCall.ListFiles or DiskCall.ListDirectories => "list",
            DiskCall.FileExists => "look for",
            DiskCall.Open => "open",
            DiskCall.Create => "create",
            DiskCall.Rename => "rename",
            DiskCall.Delete => "delete",
            DiskCall.FlushDirectory => "flush directory",
            DiskCall.Lock => "lock",
            DiskCall.Read => "read",
            DiskCall.Write => "write",
            DiskCall.Flush => "flush",
            DiskCall.SetLength => "set the length of",
        };
        if (_options.TraceLines > 0)
        {
            Remember($"  {error}: {reason}");
        }

        return new DiskException(error, operation, path, reason);
    }

    private void Record(DiskCall call, string path, string newPath, long offset, long bytes, DiskFault fault)
    {
        // Use a fixed format, because people read these lines and compare them between runs.
        string description = call switch
        {
            DiskCall.Read or DiskCall.Write => string.Create(
                CultureInfo.InvariantCulture,
                $"{Verb(call)} {path} @{offset} {bytes} B"
            ),
            DiskCall.SetLength => string.Create(CultureInfo.InvariantCulture, $"length {path} {offset} B"),
            DiskCall.Rename => $"rename {path} -> {newPath}",
            _ => $"{Verb(call)} {(path.Length == 0 ? "." : path)}",
        };
        Remember(fault == DiskFault.None ? description : $"{description}: {fault}");
    }

    private static string Verb(DiskCall call) =>
        call switch
        {
            DiskCall.CreateDirectory => "mkdir",
            DiskCall.ListFiles => "files",
            DiskCall.ListDirectories => "directories",
            DiskCall.FileExists => "exists",
            DiskCall.Open => "open",
            DiskCall.Create => "create",
            DiskCall.Rename => "rename",
            DiskCall.Delete => "delete",
            DiskCall.FlushDirectory => "flushdir",
            DiskCall.Lock => "lock",
            DiskCall.Read => "read",
            DiskCall.Write => "write",
            DiskCall.Flush => "flush",
            DiskCall.SetLength => "length",
        };

    private void Trace(string line)
    {
        if (_options.TraceLines > 0)
        {
            Remember(line);
        }
    }

    private void Remember(string line)
    {
        if (_trace.Count == _options.TraceLines)
        {
            _trace.Dequeue();
        }

        _trace.Enqueue(line);
    }

    private void CopyFaultsTo(SimulatedDisk fork)
    {
        _calls.CopyTo(fork._calls, 0);
        _injected.CopyTo(fork._injected, 0);
        _rates.CopyTo(fork._rates, 0);
        fork._plans.AddRange(_plans);
        fork._denied.UnionWith(_denied);
        fork._hasRates = _hasRates;
        fork.CallCount = CallCount;
        fork.FlushesLie = FlushesLie;
        fork.QuotaBytes = QuotaBytes;
        foreach (string line in _trace)
        {
            fork._trace.Enqueue(line);
        }
    }
}
