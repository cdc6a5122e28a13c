using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage;

namespace Graft.Simulation.Nodes;

/// <summary>
/// A replica of a <see cref="Subject"/> that keeps its state on disk and resumes from it after a crash.
/// </summary>
/// <remarks>
/// The simulation's own list of commands is not stored. On startup, the list's length is derived from the last log
/// entry that the stored state includes.
/// </remarks>
internal class TestedDiskMachine(
    Subject subject,
    CommandHistory history,
    string node,
    ListMachine list,
    IDiskStateMachine machine
) : TestedMachine(subject, history, node, list, machine), IDiskStateMachine, IDigest
{
    // Snapshot images and digests that were handed to the node. If the process dies, the node never disposes them.
    private readonly List<IDisposable> _outstanding = [];
    private int _committed;

    // The disk's failures before the state was opened, or null once it is open.
    private (long Errors, long Flushes)? _failuresBefore;

    // The number of commands in the state when it was last opened or restored.
    private int _recovered;

    /// <summary>The node's disk.</summary>
    internal required SimulatedDisk Disk { get; init; }

    /// <summary>Whether the node is a witness, which has no state and only records its log position.</summary>
    internal bool IsWitness { get; init; }

    /// <summary>Whether the state has been discarded, and must be rebuilt from a snapshot and the log.</summary>
    internal bool HasGivenUp => Subject.HasGivenUp(machine);

    public LogIndex Durable => machine.Durable;

    public bool QueriesRunBeside => machine.QueriesRunBeside;

    bool IDiskStateMachine.IsUnreadOnFollowers => machine.IsUnreadOnFollowers;

    /// <summary>The number of commands in the committed state.</summary>
    private protected int Committed => _committed;

    // A state machine that can't read its state may discard the state if it says so. Only the simulated disk's injected
    // errors excuse that: damage that a crash left behind is still a violation.
    void IDiskStateMachine.ReportTo(Action<string> notice, Action<Exception> halt) =>
        machine.ReportTo(
            text =>
            {
                if (Disk.Failures.Errors > _failuresBefore?.Errors)
                {
                    Subject.Promised.Remove(Node);
                }

                notice(text);
            },
            halt
        );

    public virtual async ValueTask<IReadOnlyList<StateRow>> OpenAsync(MachineContext context)
    {
        IReadOnlyList<StateRow> rows;
        _failuresBefore = Disk.Failures;
        try
        {
            rows = await machine.OpenAsync(context);
        }
        catch (Exception failure)
            when (failure.InnerException is DiskException && Disk.Failures.Flushes > _failuresBefore?.Flushes)
        {
            // The state can't be trusted after a failed fsync, so the next start may discard it.
            Subject.Promised.Remove(Node);
            throw;
        }

        _failuresBefore = null;
        RecordIntact(rows.Count == 0);
        LogIndex promised = Subject.Promised.GetValueOrDefault(Node);
        History.Require(
            machine.Durable >= promised,
            $"state reported as durable must survive a crash: {Node} recovered the state at {machine.Durable}, but "
                + $"had reported {promised} as durable"
        );
        Subject.Promised[Node] = machine.Durable;
        _committed = History.LengthAt(machine.Durable);
        _recovered = _committed;
        List.Begin(_committed);
        await ExamineAsync();
        return rows;
    }

    public virtual async ValueTask CommitAsync(StateCommit commit)
    {
        await machine.CommitAsync(commit);
        RecordIntact(commit.ReplacesRows);
        Subject.Promised[Node] = machine.Durable;
        _committed = List.Length;
        if (commit.ReplacesRows)
        {
            _recovered = _committed;
            await ExamineAsync();
        }
        else if (Subject.ComparesAt(_committed))
        {
            await CompareDigestAsync();
        }
    }

    public bool TryLeaveOpen() => machine.TryLeaveOpen();

    public async ValueTask CheckpointAsync()
    {
        await machine.CheckpointAsync();
        Subject.Promised[Node] = machine.Durable;
        await CompareDigestAsync();
    }

    public bool StandsAlone(ReadOnlyMemory<byte> command) => machine.StandsAlone(Subject.CommandIn(command));

    // Read the committed length before any await, because a commit may change the length meanwhile.
    public override async ValueTask<ReadOnlyMemory<byte>> QueryAsync(
        ReadOnlyMemory<byte> query,
        CancellationToken cancellation
    )
    {
        int length = _committed;
        return Subject.Join(List.Describe(length), await machine.QueryAsync(query, cancellation));
    }

    public override async ValueTask<IStateImage> CaptureAsync() => Lend(await base.CaptureAsync());

    public async ValueTask<IStateDigest?> BeginDigestAsync() =>
        machine is IDigest digest && await digest.BeginDigestAsync() is { } begun ? Lend(begun) : null;

    /// <summary>Checks that the state is intact and matches the expected state at the same log position.</summary>
    internal async Task<int> ExamineAsync()
    {
        string? verdict = await Subject.Examine(machine);
        if (verdict is not null && Subject.CorruptNodes.Contains(Node))
        {
            return _committed;
        }

        History.Require(
            verdict is null,
            $"the stored state must be intact: {Node} after {_committed} commands: {verdict}"
        );
        await CompareDigestAsync();
        return _committed;
    }

    /// <summary>
    /// Releases the resources that the state machine holds outside the simulation. The simulated process and disk are
    /// already dead, so disposal can't affect the run.
    /// </summary>
    internal virtual void Drop()
    {
        _outstanding.ForEach(static lent => lent.Dispose());
        Task disposal = DisposeAsync().AsTask();
        History.Require(
            disposal.IsCompletedSuccessfully,
            $"disposing a state machine must not fail or wait for anything outside its process {disposal.Exception}"
        );
    }

    /// <summary>Compares the committed state with that of the other replicas.</summary>
    private protected virtual async ValueTask RecordDigestAsync()
    {
        using IStateDigest? digest =
            !IsWitness && machine is IDigest machines ? await machines.BeginDigestAsync() : null;
        if (digest is not null && _committed == _recovered)
        {
            Subject.RecordRecovered(History, Node, _committed, await digest.ComputeAsync(CancellationToken.None));
        }
        else if (digest is not null)
        {
            Subject.RecordDigest(History, Node, _committed, await digest.ComputeAsync(CancellationToken.None));
        }
    }

    private T Lend<T>(T lent)
        where T : IDisposable
    {
        _outstanding.Add(lent);
        return lent;
    }

    private async ValueTask CompareDigestAsync()
    {
        try
        {
            await RecordDigestAsync();
        }
        // A state machine with corrupt state may throw any exception. Detecting the corruption is not a violation.
#pragma warning disable CA1031
        catch (Exception) when (Subject.CorruptNodes.Contains(Node))
#pragma warning restore CA1031
        { }
    }

    private void RecordIntact(bool isNew)
    {
        if (isNew)
        {
            Subject.CorruptNodes.Remove(Node);
        }
    }
}
