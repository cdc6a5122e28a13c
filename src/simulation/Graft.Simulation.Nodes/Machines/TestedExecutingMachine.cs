using Graft.Simulation.Disks;

namespace Graft.Simulation.Nodes;

/// <summary>
/// A replica of a <see cref="Subject"/> that can switch to effects replication. Checks that effects reach only the
/// state on which they were executed, that all replicas have the same bytes, and that pinned versions never change.
/// </summary>
/// <param name="subject">The state machine under test, which must have <see cref="Subject.Pages"/>.</param>
/// <param name="history">Notified of each command.</param>
/// <param name="node">The name of the owning node.</param>
/// <param name="list">The simulation's own state machine.</param>
/// <param name="machine">The replica.</param>
/// <param name="report">Reports an event and its details to the simulation.</param>
internal sealed class TestedExecutingMachine(
    Subject subject,
    CommandHistory history,
    string node,
    ListMachine list,
    IExecutingStateMachine machine,
    Action<ExecutionEvent, string> report
) : TestedDiskMachine(subject, history, node, list, machine), IExecutingStateMachine, ILockingStateMachine
{
    // A version stays pinned for this many commands, and then none does for as long, so that the store can catch up.
    private const int PinnedCommands = 20;

    private readonly IExecutingStateMachine _machine = machine;
    private readonly List<byte[]> _parts = [];
    private TestedExecutor? _executor;
    private (IPinnedPages Pages, int Length)? _pinned;
    private bool _isOpen;
    private bool _isDisposed;

    public bool CanExecute => _machine.CanExecute;

    public bool HasFlushingImages => _machine.HasFlushingImages;

    public bool ExpectsCommits => Locking.ExpectsCommits;

    public TransactionDrain Drain => Locking.Drain;

    internal required DiskFolder Folder { get; init; }

    internal bool IsStaging { get; private set; }

    private ILockingStateMachine Locking => (ILockingStateMachine)_machine;

    private WriteLockOracle Oracle => field ??= new WriteLockOracle(Subject, History, Node, Report);

    public void AttachLock(IWriteLock writeLock) => Locking.AttachLock(Oracle.Lock = writeLock);

    public LockUse LockUseOf(ReadOnlyMemory<byte> command)
    {
        LockUse use = Locking.LockUseOf(Subject.CommandIn(command));
        Oracle.OnAdmitted(ListMachine.NameOf(command.Span), use);
        return use;
    }

    public QueryUse UseOf(ReadOnlyMemory<byte> query) => Locking.UseOf(query);

    // The simulator's commands fit in one entry.
    public HeldCommand? Hold(ReadOnlyMemory<byte> command) => null;

    public ValueTask<ExpandedCommit>? Expand(ReadOnlyMemory<byte> command)
    {
        ReadOnlyMemory<byte> reference = Subject.CommandIn(command);
#pragma warning disable CA2012 // The task is returned, as a nullable value.
        return Locking.Expand(reference) is { } expanding ? AddNameAsync(expanding) : null;
#pragma warning restore CA2012

        async ValueTask<ExpandedCommit> AddNameAsync(ValueTask<ExpandedCommit> pending)
        {
            if (await pending is not { Settle: { } settle } commit)
            {
                return new ExpandedCommit(command);
            }

            Report(ExecutionEvent.ReferenceExpanded);
            byte[] named = [.. command.Span[..^reference.Length], .. commit.Command.Span];
            return new ExpandedCommit(named, done => settle(done with { Answer = Subject.Part(done.Answer).Answer }));
        }
    }

    public async ValueTask<ReadOnlyMemory<byte>> QueryAsync(
        ReadOnlyMemory<byte> query,
        QueryContext context,
        CancellationToken cancellationToken
    )
    {
        // A real query may wait for a reader or a thread, and then pins a later state than the node knows of.
        await (UseOf(query) is QueryUse.Ordinary or QueryUse.Reads ? List.PauseAsync() : Task.CompletedTask);
        return _isDisposed
            ? throw new ReadFailedException(RejectReason.Stopping, "The node stopped before the query ran.")
            : Subject.Join(List.Describe(Committed), await Locking.QueryAsync(query, context, cancellationToken));
    }

    // The alarm goes to the simulation, which knows the faults that it has injected.
    public void Attach(Action<string> alarm, Action<Exception> halt) => _machine.Attach(OnAlarm, halt);

    public bool SwitchesToEffects(ReadOnlyMemory<byte> command) =>
        _machine.SwitchesToEffects(Subject.CommandIn(command));

    public bool NeedsIndex(ReadOnlyMemory<byte> command) => _machine.NeedsIndex(Subject.CommandIn(command));

    public bool CommitsSlowly(ReadOnlySpan<byte> effects) => _machine.CommitsSlowly(effects);

    public async ValueTask<ICommandExecutor> OpenExecutorAsync(ExecutionId last, int partBytesMax)
    {
        ICommandExecutor executor = await _machine.OpenExecutorAsync(last, partBytesMax);
        return _executor = new TestedExecutor(executor, List, Subject.Executions, Report) { Oracle = Oracle };
    }

    public async ValueTask StagePartAsync(int number, ReadOnlyMemory<byte> part)
    {
        await List.PauseAsync();
        await _machine.StagePartAsync(number, part);
        _parts.RemoveRange(number, _parts.Count - number);
        _parts.Add(part.ToArray());
        IsStaging = true;
    }

    public async ValueTask DiscardPartsAsync()
    {
        await _machine.DiscardPartsAsync();
        IsStaging = false;
        Report(ExecutionEvent.PartsDiscarded);
    }

    public async ValueTask<bool> ApplyEffectsAsync(AppliedEffects effects)
    {
        await List.PauseAsync();
        ExecutedCommand executed = Subject.Executions[effects.Id];
        AppliedAt assumed = _machine.NeedsIndex(executed.Command)
            ? executed.At
            : executed.At with
            {
                Index = effects.At.Index,
            };
        History.Require(
            (executed.Position, executed.Previous) == (List.Length, List.LastCommand)
                && (executed.IsRefused || assumed == effects.At),
            $"effects are applied to the state that the executor saw: {executed.Name} was executed at position "
                + $"{executed.Position} after '{executed.Previous}' ({executed.At}), but {Node} applies it at position "
                + $"{List.Length} after '{List.LastCommand}' ({effects.At})"
        );
        Oracle.OnApplied(effects.Id);
        List.Append(executed.Name, effects.At);
        Subject.RecordExecuted(History, Node, executed, effects.At);
        AppliedEffects own = effects with
        {
            Result = Subject.Part(effects.Result).Answer,
            Command = Subject.CommandIn(effects.Command),
        };
        Subject.Effects.Record(executed.Position, own, IsStaging ? _parts : []);
        bool mustCommit = await _machine.ApplyEffectsAsync(own);
        Report(IsStaging ? ExecutionEvent.PartsApplied : ExecutionEvent.EffectsApplied);
        IsStaging = false;
        return mustCommit;
    }

    public override async ValueTask<IReadOnlyList<StateRow>> OpenAsync(MachineContext context)
    {
        IReadOnlyList<StateRow> rows = await base.OpenAsync(context);
        _isOpen = true;
        return rows;
    }

    public override async ValueTask CommitAsync(StateCommit commit)
    {
        await base.CommitAsync(commit);
        IPinnedPages? pages = Subject.Pages!.Pin(_machine);
        if (pages is null)
        {
            // A snapshot from before the switch may have replaced the pages.
            Unpin();
            return;
        }

        Subject.Effects.RecordChecksum(History, Node, Committed, pages.Checksum);
        bool isPinning = Committed / PinnedCommands % 2 == 0;
        if (isPinning && _pinned is null)
        {
            _pinned = (pages, Committed);
            return;
        }

        pages.Dispose();
        if (!isPinning && _pinned is { } old)
        {
            _pinned = null;
            using (old.Pages)
            {
                Compare(old.Pages, old.Length);
                Report(ExecutionEvent.OldVersionRead);
            }
        }
    }

    public override ValueTask<IStateImage> CaptureAsync()
    {
        if (IsStaging)
        {
            Report(ExecutionEvent.SnapshotWhileStaging);
        }

        return base.CaptureAsync();
    }

    public override ValueTask RestoreAsync(Stream image)
    {
        IsStaging = false;
        return base.RestoreAsync(image);
    }

    public override async ValueTask DisposeAsync()
    {
        _isDisposed = true;
        Unpin();
        try
        {
            await (_executor?.DisposeAsync() ?? default);
        }
        catch (ProcessDiedException)
        {
            // The executor has released its memory, and its scratch files stay behind as after any crash.
        }

        await base.DisposeAsync();
    }

    internal override void Drop()
    {
        Folder.IsAbandoned = true;
        base.Drop();
    }

    private protected override async ValueTask RecordDigestAsync()
    {
        using IPinnedPages? pages = Subject.Pages!.Pin(_machine);
        if (pages is null)
        {
            await base.RecordDigestAsync();
        }
        else
        {
            Compare(pages, Committed);
        }
    }

    private void Compare(IPinnedPages pages, int length)
    {
        (UInt128 bytes, UInt128 contents) = pages.Read();
        Subject.Effects.RecordPages(History, Node, length, bytes, contents);
    }

    private void Unpin()
    {
        _pinned?.Pages.Dispose();
        _pinned = null;
    }

    private void Report(ExecutionEvent happened) => report(happened, "");

    private void OnAlarm(string message)
    {
        report(ExecutionEvent.Alarm, message);
        if (!_isOpen || HasGivenUp)
        {
            Subject.Promised.Remove(Node);
            Report(ExecutionEvent.StateGivenUp);
        }
    }
}
