using Microsoft.Win32.SafeHandles;

namespace Graft.Storage.Tests.Disks;

/// <summary>Wraps the real system calls and injects the faults that a test has queued. Each fault fires once.</summary>
/// <remarks>Tests name faults by their Linux error numbers on every platform.</remarks>
internal sealed unsafe class FaultyCalls : ISystemCalls
{
    internal const int EINTR = 4;
    internal const int EIO = 5;
    internal const int EACCES = 13;
    internal const int EINVAL = 22;
    internal const int EMFILE = 24;
    internal const int ENOSPC = 28;
    internal const int EROFS = 30;

    // Distinguishes injected errors from those of the real system.
    private const int Injected = 1 << 20;

    private static readonly LinuxCalls Linux = new();

    private readonly Lock _gate = new();
    private readonly ISystemCalls _calls = SystemCalls.Current;
    private readonly Dictionary<string, Queue<int>> _errors = new(StringComparer.Ordinal);

    /// <summary>The names of all calls in order, including failed ones.</summary>
    internal List<string> Made { get; } = [];

    /// <summary>All opened handles in order, including closed ones.</summary>
    internal List<SafeFileHandle> Opened { get; } = [];

    /// <summary>The maximum number of bytes that one read or write transfers.</summary>
    internal int BytesAtOnce { get; set; } = int.MaxValue;

    /// <summary>Is added to each inode number. Null imitates a system that reports none.</summary>
    internal long? InodeOffset { get; set; } = 1;

    /// <summary>Called before each fsync of a file, and may block.</summary>
    internal Action? Flushing { get; set; }

    internal bool FlushesAreSwallowed { get; set; }

    internal bool WritesTakeNothing { get; set; }

    /// <summary>Whether requests for direct I/O succeed. They get ordinary handles.</summary>
    internal bool HasDirectHandles { get; init; }

    public int PiecesMax { get; set; } = SystemCalls.Current.PiecesMax;

    public long BytesMax { get; set; } = SystemCalls.Current.BytesMax;

    internal void Fail(string call, params int[] errors) => _errors[call] = new Queue<int>(errors);

    public SystemResult Open(string path, SystemOpen how, out SafeFileHandle handle)
    {
        handle = new SafeFileHandle();
        SystemResult result = Fault(nameof(Open)) ?? _calls.Open(path, how, out handle);
        if (!result.Failed)
        {
            lock (_gate)
            {
                Opened.Add(handle);
            }
        }

        return result;
    }

    public SafeFileHandle? TryOpenDirect(string path) =>
        HasDirectHandles && !Open(path, SystemOpen.ReadWrite, out SafeFileHandle handle).Failed ? handle : null;

    public SystemResult Read(SafeFileHandle handle, byte* buffer, int length, long offset) =>
        Fault(nameof(Read)) ?? _calls.Read(handle, buffer, Math.Min(length, BytesAtOnce), offset);

    public SystemResult Write(SafeFileHandle handle, IoVector* pieces, int count, long offset)
    {
        if (Fault(nameof(Write)) is SystemResult fault)
        {
            return fault;
        }

        Assert.InRange(count, 1, PiecesMax);
        for (int i = 0; i < count; i++)
        {
            Assert.NotEqual(0u, pieces[i].Length);
        }

        if (WritesTakeNothing)
        {
            return default;
        }

        // Short writes can end inside a buffer or at a buffer boundary.
        long total = 0;
        int taken = 0;
        while (taken < count && total + (long)pieces[taken].Length <= BytesAtOnce)
        {
            total += (long)pieces[taken++].Length;
        }

        if (taken > 0)
        {
            return WriteAll(handle, pieces, taken, offset);
        }

        IoVector part = new() { Start = pieces->Start, Length = (nuint)BytesAtOnce };
        return _calls.Write(handle, &part, 1, offset);
    }

    public SystemResult Flush(SafeFileHandle handle)
    {
        Flushing?.Invoke();
        return Fault(nameof(Flush)) ?? (FlushesAreSwallowed ? default : _calls.Flush(handle));
    }

    public SystemResult FlushDirectory(SafeFileHandle handle) =>
        Fault(nameof(FlushDirectory)) ?? _calls.FlushDirectory(handle);

    public SystemResult SetLength(SafeFileHandle handle, long length) =>
        Fault(nameof(SetLength)) ?? _calls.SetLength(handle, length);

    public SystemResult Length(SafeFileHandle handle) => Fault(nameof(Length)) ?? _calls.Length(handle);

    public SystemResult Lock(SafeFileHandle handle) => Fault(nameof(Lock)) ?? _calls.Lock(handle);

    public SystemResult Unlock(SafeFileHandle handle) => _calls.Unlock(handle);

    public SystemResult OpenUnflushable(string file, out SafeFileHandle handle) =>
        _calls.OpenUnflushable(file, out handle);

    public SystemResult Exists(string path) => Fault(nameof(Exists)) ?? _calls.Exists(path);

    public SystemResult Identify(string path, bool withTime, out InodeStatus status)
    {
        _ = _calls.Identify(path, withTime, out status);
        status = InodeOffset is { } offset
            ? status with
            {
                Inode = status.Inode + offset,
            }
            : InodeStatus.WithoutInode(path);
        return Exists(path);
    }

    public InodeStatus? Identify(SafeFileHandle handle) =>
        _calls.Identify(handle) is { } status && InodeOffset is { } offset
            ? status with
            {
                Inode = status.Inode + offset,
            }
            : null;

    /// <summary>A path for which <see cref="CheckAccess"/> always fails.</summary>
    internal string? DeniedPath { get; set; }

    public SystemResult CheckAccess(string path, SystemOpen how) =>
        path == DeniedPath
            ? new SystemResult(-1, EACCES | Injected)
            : Fault(nameof(CheckAccess)) ?? _calls.CheckAccess(path, how);

    public SystemResult CreateUnnamed(string directory) =>
        Fault(nameof(CreateUnnamed)) ?? _calls.CreateUnnamed(directory);

    public SystemResult Rename(string path, string newPath) => Fault(nameof(Rename)) ?? _calls.Rename(path, newPath);

    public SystemResult Delete(string path) => Fault(nameof(Delete)) ?? _calls.Delete(path);

    public SystemResult CreateDirectory(string path) => Fault(nameof(CreateDirectory)) ?? _calls.CreateDirectory(path);

    public bool IsInterrupted(int error) => SystemOf(error).IsInterrupted(error & ~Injected);

    public DiskError Classify(int error) => SystemOf(error).Classify(error & ~Injected);

    public bool HasNoFlush(int error) => SystemOf(error).HasNoFlush(error & ~Injected);

    public string Describe(int error) => SystemOf(error).Describe(error & ~Injected);

    internal int CountOf(string call) => Made.Count(made => made == call);

    // A test may allow more buffers per call than the system accepts.
    private SystemResult WriteAll(SafeFileHandle handle, IoVector* pieces, int count, long offset)
    {
        int first = Math.Min(count, _calls.PiecesMax);
        SystemResult head = _calls.Write(handle, pieces, first, offset);
        if (head.Failed || first == count)
        {
            return head;
        }

        SystemResult rest = WriteAll(handle, pieces + first, count - first, offset + head.Value);
        return rest with { Value = head.Value + rest.Value };
    }

    private ISystemCalls SystemOf(int error) => (error & Injected) == 0 ? _calls : Linux;

    private SystemResult? Fault(string call)
    {
        lock (_gate)
        {
            Made.Add(call);
            return _errors.TryGetValue(call, out Queue<int>? errors) && errors.TryDequeue(out int error) && error != 0
                ? new SystemResult(-1, error | Injected)
                : null;
        }
    }
}
