using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>
/// A replica of a <see cref="Subject"/> that keeps its state on disk and resumes from it after a crash.
/// </summary>
/// <remarks>The accompanying list is not stored. Its length is derived from the last entry in the state.</remarks>
internal sealed class TestedDiskMachine(
    Subject subject,
    CommandHistory history,
    string node,
    ListMachine list,
    IDiskStateMachine machine
) : TestedMachine(subject, history, node, list, machine), IDiskStateMachine, IDigest
{
    // Tracked because they are never disposed if the process dies.
    private readonly List<IDisposable> _lent = [];
    private int _committed;

    // The number of commands in the state when it was last opened or restored.
    private int _recovered;

    /// <summary>Whether the node is a witness, which has no state and only records its log position.</summary>
    internal bool IsWitness { get; init; }

    /// <summary>Whether the state has been discarded. A snapshot and the log restore all of it.</summary>
    internal bool HasGivenUp => Subject.HasGivenUp(machine);

    public LogIndex Durable => machine.Durable;

    public bool QueriesRunBeside => machine.QueriesRunBeside;

    bool IDiskStateMachine.IsUnreadOnFollowers => machine.IsUnreadOnFollowers;

    public async ValueTask<IReadOnlyList<StateRow>> OpenAsync(MachineContext context)
    {
        IReadOnlyList<StateRow> rows = await machine.OpenAsync(context);
        RecordIntact(rows.Count == 0);
        LogIndex promised = Subject.Promised.GetValueOrDefault(Node);
        History.Require(
            machine.Durable >= promised,
            $"what a state machine called durable survives: {Node} has its state of {machine.Durable}, and promised {promised}"
        );
        Subject.Promised[Node] = machine.Durable;
        _committed = History.LengthAt(machine.Durable);
        _recovered = _committed;
        List.Begin(_committed);
        await ExamineAsync();
        return rows;
    }

    public async ValueTask CommitAsync(StateCommit commit)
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

    // Capture the length before any await. It excludes uncommitted commands.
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

    /// <summary>Checks that the state is intact and is the expected one for its position.</summary>
    internal async Task<int> ExamineAsync()
    {
        string? verdict = await Subject.Examine(machine);
        if (verdict is not null && Subject.CorruptNodes.Contains(Node))
        {
            return _committed;
        }

        History.Require(verdict is null, $"a state is whole: {Node}'s behind {_committed}: {verdict}");
        await CompareDigestAsync();
        return _committed;
    }

    /// <summary>
    /// Releases the machine's resources outside the simulation. Its process and disk are dead, so it can have no
    /// further effect.
    /// </summary>
    internal void Drop()
    {
        _lent.ForEach(static lent => lent.Dispose());
        History.Require(
            DisposeAsync().AsTask().IsCompletedSuccessfully,
            "a state machine waits for nothing that is outside of its process"
        );
    }

    private T Lend<T>(T lent)
        where T : IDisposable
    {
        _lent.Add(lent);
        return lent;
    }

    private async ValueTask CompareDigestAsync()
    {
        try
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
        // A corrupt state may throw anything. The machine has then detected the corruption and must handle it.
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
