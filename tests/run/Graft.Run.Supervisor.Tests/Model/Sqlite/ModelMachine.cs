using System.Runtime.CompilerServices;

namespace Graft.Run.Supervisor.Tests;

/// <summary>
/// One run of an application in a model of SQLite: the files, the processes and the real guard. A seed determines each
/// next step, and which process is killed when.
/// </summary>
internal sealed class ModelMachine : IHeldCalls
{
    private const int ProcessesMax = 3;

    private readonly List<ModelProcess> _processes = [];

    // The hashes of the states that a transaction was about to commit, starting from the initial state.
    private readonly HashSet<ulong> _expected = [];
    private ulong _callId;
    private int _processId;
    private long _now;

    // The guard ends the run if it can't revert a commit that failed for this reason.
    private bool _wasDiskFull;

    /// <param name="random">Chooses the steps.</param>
    /// <param name="file">The replicated database, or empty if the application creates it.</param>
    /// <param name="node">Receives the guard's messages.</param>
    internal ModelMachine(Random random, byte[] file, INodeLink node)
    {
        Random = random;
        Files = new ModelFiles(file, _processes) { IsDiskFull = DrawDiskFull };
        Guard = new DatabaseGuard(new GuardSettings(0, [(byte)'a'], IsReplicated: true), Files, this, node);
        _expected.Add(ModelFormat.Hash(file));
    }

    internal Random Random { get; }

    internal ModelFiles Files { get; }

    internal DatabaseGuard Guard { get; }

    /// <summary>The page size of a new database.</summary>
    internal int PageSize { get; init; } = 512;

    internal bool MayChangePageSize { get; init; }

    /// <summary>Whether processes outside the run use the database or copy another file over it.</summary>
    internal bool HasOutsiders { get; init; }

    /// <summary>Whether an outside process has done so, after which the guard may end the run.</summary>
    internal bool WasDisturbed { get; private set; }

    /// <summary>Whether another file is copied over the database once, after a checkpoint's last write.</summary>
    internal bool CopiesInCheckpoint { get; init; }

    /// <summary>Called with the database when SQLite reports a commit to the application.</summary>
    internal Action<byte[]>? Confirmed { get; init; }

    /// <summary>
    /// If set, the guard's writes to the WAL sometimes fail. Called with the database when the writer gets that error.
    /// </summary>
    internal Action<byte[]>? DiskFull { get; init; }

    /// <summary>The event trace, or null if tracing is off.</summary>
    internal List<string>? History { get; init; }

    internal static void Check(bool isSo, [CallerArgumentExpression(nameof(isSo))] string what = "")
    {
        if (!isSo)
        {
            throw new InvalidOperationException($"invariant violated: {what}");
        }
    }

    public bool IsHeld(in HeldCall call) => Files.Find(call) is not null;

    public int FindProcess(in HeldCall call) => IsHeld(call) ? call.Process : 0;

    public bool TryRead(in HeldCall call, Span<byte> bytes) =>
        Files.Find(call) is { } process && process.Bytes.AsSpan(0, bytes.Length).TryCopyTo(bytes);

    public bool Continue(in HeldCall call)
    {
        ModelProcess? process = Files.Find(call);
        History?.Add($"  continue {call.Id}");
        process?.Continue();
        return process is not null;
    }

    public void Complete(in HeldCall call, long result)
    {
        History?.Add($"  complete {call.Id} with {result}");
        if (result == -ModelFiles.NoSpace && IsHeld(call))
        {
            DiskFull?.Invoke(ReadAtRest()!);
        }

        Files.Find(call)?.Complete(result);
    }

    public bool TryOpen(in HeldCall call, ReadOnlySpan<byte> path, out FileIdentity file) =>
        throw new NotSupportedException("The model's files perform the opens.");

    internal ulong NextCallId() => ++_callId;

    internal void Submit(in HeldCall call)
    {
        History?.Add($"call {call.Id}: {call.Process} {call.Operation} {call.Role} {call.Offset} {call.Length}");
        Guard.Handle(call);
        if (
            CopiesInCheckpoint
            && !WasDisturbed
            && call is { Role: FileRole.Main, Operation: FileOperation.Truncate }
            && Files.FindLock(SqliteLock.Checkpoint) == LockKind.Write
        )
        {
            // The audit then begins before the index shows the checkpoint's progress.
            CopyOver();
            Poll(10);
        }
    }

    /// <summary>Records the result of a transaction that may commit.</summary>
    internal void Expect(byte[] before, byte[] after)
    {
        if (before.Length == 0 || IsExpected(before))
        {
            _expected.Add(ModelFormat.Hash(after));
        }
    }

    /// <summary>
    /// Returns whether transactions alone lead to a state, so that it isn't torn or a mix of two files.
    /// </summary>
    internal bool IsExpected(byte[] database) => _expected.Contains(ModelFormat.Hash(database));

    internal void Confirm(byte[] database)
    {
        History?.Add("confirmed");
        Confirmed?.Invoke(database);
    }

    internal void Step()
    {
        switch (Random.Next(1000))
        {
            case < 20 when _processes.Count < ProcessesMax:
                bool isOutside = HasOutsiders && Random.Next(12) == 0 && !Guard.IsUnsettled;
                WasDisturbed |= isOutside;
                _processes.Add(new ModelProcess(this, ++_processId, isOutside));
                History?.Add($"{_processId} starts{(isOutside ? " outside" : "")}");
                break;
            case >= 20 and < 28 when _processes.Count > 0:
                int killed = Random.Next(_processes.Count);
                History?.Add($"{_processes[killed].Id} is killed");
                _processes.RemoveAt(killed);
                break;
            case >= 30 and < 80:
                Poll(Random.Next(10) == 0 ? 2500 : 10);
                break;
            case >= 80 and < 88:
                Guard.SetMajority(Random.Next(4) != 0);
                break;
            case >= 90 and < 130:
                Guard.Send();
                break;
            case >= 130 and < 136:
                Guard.Audit();
                break;
            case 136:
                History?.Add("touch");
                Files.Main.Modified++;
                break;
            case 137 when HasOutsiders:
                CopyOver();
                break;
            case >= 140 when _processes.Count > 0:
                ModelProcess process = _processes[Random.Next(_processes.Count)];
                if (!process.Step())
                {
                    History?.Add($"{process.Id} exits");
                    _processes.Remove(process);
                }

                break;
        }

        Check(WasDisturbed || Guard.Refused == 0, "the guard must not refuse a call of SQLite");
        Check(
            WasDisturbed || _wasDiskFull || !Guard.HasFailed,
            "the guard must not take the application's file for a foreign one"
        );
    }

    internal void Poll(int milliseconds)
    {
        History?.Add("poll");
        Guard.Poll(_now += milliseconds);
    }

    internal void KillAll()
    {
        History?.Add("all are killed");
        _processes.Clear();
    }

    /// <summary>Returns what the next connection would read, or null if it would have to roll back first.</summary>
    internal byte[]? ReadAtRest()
    {
        ModelFile? wal = Files[FileRole.Wal];
        return Files[FileRole.Journal] is { Bytes: [not 0, ..] } || Files.Main.Length == 0
            ? null
            : ModelFormat.Read(Files.Main, wal, ModelFormat.Recover(wal, ModelFormat.PageSizeOf(Files.Main.Bytes)), 0);
    }

    private bool DrawDiskFull()
    {
        bool isFull = DiskFull is not null && Random.Next(4) == 0;
        _wasDiskFull |= isFull;
        return isFull;
    }

    // The audit can't check pages that are waiting to be replicated, so the other file appears only while none are.
    private void CopyOver()
    {
        if (
            Guard.IsUnsettled
            || Guard.IsStale
            || Files.FindLock(SqliteLock.Database) == LockKind.Write
            || ReadAtRest() is null
        )
        {
            return;
        }

        History?.Add("copy over");
        WasDisturbed = true;
        byte[] other = Files.Main.Bytes.ToArray();
        for (int at = 0; at + 512 <= other.Length; at += ModelFormat.PageSizeOf(other))
        {
            ModelFormat.Fill(other.AsSpan(at), (ulong)Random.NextInt64());
        }

        Files.Main.Write(0, other);
    }
}
