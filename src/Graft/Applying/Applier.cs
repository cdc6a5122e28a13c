using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Feeds one group's state machine, apart from everything that keeps the group alive.</summary>
/// <remarks>
/// One loop, one thing at a time, in the order in which it was asked: a slow command delays what is behind it and no
/// heartbeat. A state machine that throws applies nothing more, and nothing is skipped unless the log says so: what it
/// didn't apply, it may apply after a restart. One that keeps its state on disk commits at the end of each work, or
/// leaves its transaction open for the next if there is little in it; but never when anything else is asked of it.
/// </remarks>
internal sealed partial class Applier : IThreadPoolWorkItem
{
    // A state that is rebuilt from snapshots asks nothing of the log behind them.
    private static readonly LogIndex Always = new(ulong.MaxValue);

    // A reader beside this process, who copies its files say, misses no more than this; so does a process that is
    // killed, and applies it again.
    private static readonly TimeSpan OpenMax = TimeSpan.FromMilliseconds(50);

    private readonly MachineContext _context;
    private readonly IStateMachine _machine;
    private readonly IDiskStateMachine? _disk;
    private readonly StateRows? _rows;
    private readonly IApplierHost _host;
    private readonly ApplierQueue _queue;
    private readonly StagedCommands _staged = new();
    private readonly List<Task> _answering = [];
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IMachineStart? _starting;
    private bool _hasNoDigest;
    private ApplyHaltedException? _wrong;
    private EntryId _committed;

    internal Applier(MachineContext context, IStateMachine machine, IApplierHost host, DeadlineQueue? deadlines = null)
    {
        (_context, _machine, _host) = (context, machine, host);
        _disk = machine as IDiskStateMachine;
        _queue = new ApplierQueue(context.Group, deadlines, _disk);
        _initial = new InitialState(machine);
        _starting = machine as IMachineStart;
        _rows = _disk is null ? null : new StateRows(State, context);
    }

    /// <summary>Whether the state can be compared with that of other nodes.</summary>
    internal bool HasDigest => _machine is IDigest && !Volatile.Read(ref _hasNoDigest);

    /// <summary>Was applied by an earlier process: what it had to say of its state then, it has said.</summary>
    internal LogIndex ReplayedThrough { get; init; }

    /// <summary>
    /// Tells the next process what was being applied, should this one end by it; null if there's nobody to tell.
    /// </summary>
    internal ApplyingNote? Note { get; init; }

    /// <summary>Remembers across restarts that the state is wrong; null if there's nobody to remember it for.</summary>
    internal WrongStateNote? Wrong { get; init; }

    /// <summary>
    /// Whether the state outlives the process: it has to be opened first, and a snapshot isn't restored at each start.
    /// </summary>
    internal bool IsOnDisk => _disk is not null;

    /// <inheritdoc cref="IDiskStateMachine.FollowsClock"/>
    internal bool FollowsClock => _disk is { FollowsClock: true };

    /// <summary>Lets entries gather before they are submitted; null if none may wait.</summary>
    internal ApplyDelay? Delay => _disk is { IsUnreadOnFollowers: true } ? _queue.Delay : null;

    /// <summary>Whether the state machine has no room for more.</summary>
    internal bool IsDiskFull => _disk is { IsDiskFull: true };

    /// <summary>Whether the state machine has room for a command.</summary>
    /// <param name="command">The command.</param>
    /// <param name="isDiskFull">There is hardly any.</param>
    internal bool HasRoomFor(ReadOnlyMemory<byte> command, bool isDiskFull) =>
        _disk?.HasRoomFor(command, isDiskFull) ?? !isDiskFull;

    /// <summary>Sessions and addresses. The loop's own; others look only before it starts.</summary>
    internal SystemState State { get; private set; } = new();

    /// <summary>The last entry applied.</summary>
    internal EntryId Applied { get; private set; }

    /// <summary>Ends once the loop has; never faulted.</summary>
    internal Task Completion => _ended.Task;

    /// <summary>How many reads wait for the state machine.</summary>
    internal int ReadsQueued => _queue.Reads;

    /// <summary>How many reads may.</summary>
    internal int ReadsMax
    {
        init => _queue.ReadsMax = value;
    }

    internal void Start() => _ = RunAsync();

    // Posted: the state machine's code is nothing that a start, or a message that makes a group, waits for.
    void IThreadPoolWorkItem.Execute() => Start();

    /// <summary>Opens a state that lies on disk. Before anything else.</summary>
    internal void Open() => _queue.Add(OpenRequest.Instance);

    internal void Submit(ApplyWork work) => _queue.Add(work);

    /// <summary>Has it go on with what was submitted, if anything keeps it from that.</summary>
    internal void Wake() => _queue.Wake();

    /// <summary>Asks the state machine, once everything submitted so far is applied.</summary>
    internal void Submit(PendingRead read) => _queue.Add(read);

    /// <summary>Captures the state after everything submitted so far.</summary>
    /// <param name="isWithoutMachine">Whether this node is a witness.</param>
    internal void Capture(bool isWithoutMachine = false) => _queue.Add(new CaptureRequest(isWithoutMachine));

    /// <summary>
    /// Captures the state after everything submitted so far, and notes in it that the log goes on behind a gap.
    /// </summary>
    /// <param name="end">The last entry of the log.</param>
    internal void CaptureForGap(LogIndex end) => _queue.Add(new CaptureRequest(IsWithoutMachine: false, end));

    /// <summary>Goes on behind the gap, once the snapshot that says so is durable.</summary>
    internal void Submit(GapRequest gap) => _queue.Add(gap);

    /// <summary>Replaces the state by a snapshot's, after everything submitted so far.</summary>
    internal void Submit(RestoreRequest restore) => _queue.Add(restore);

    /// <summary>Applies nothing more, after everything submitted so far.</summary>
    internal void Halt(ApplyHaltedException why) => _queue.Add(why);

    /// <summary>Passes over an entry that is submitted behind this.</summary>
    internal void Submit(SkipRequest skip) => _queue.Add(skip);

    /// <summary>Applies and answers nothing until a state is restored, after everything submitted so far.</summary>
    internal void Submit(SuspendRequest suspend) => _queue.Add(suspend);

    /// <summary>Ends it behind what is under way. The callers in line are told at once.</summary>
    internal void Stop() => _queue.Stop();

    /// <summary>
    /// Waits no longer for what is under way: its askers are told, and a program that it waits for is ended.
    /// </summary>
    internal void Abandon()
    {
        _queue.Abandon();
        Note?.Stop();
        (_machine as IMachineStop)?.Abandon();
    }

    private StatePosition Position => new(
        Applied, _disk?.Durable ?? Always, State.Sessions.Clock, State.WallTicks);

    private async Task RunAsync()
    {
        try
        {
            if (KeepsInitial && IsOwnCode)
            {
                await _initial.KeepAsync();
            }

            await ServeAllAsync();
            Note?.Stop();
            await EndMachineAsync();
        }
        finally
        {
            _ended.TrySetResult();
        }
    }

    private async Task EndMachineAsync()
    {
        foreach (Task answering in _answering)
        {
            await answering;
        }

        try
        {
            // The node had it made, so the node ends it.
            if (_machine is IAsyncDisposable waiting)
            {
                await waiting.DisposeAsync();
            }
            else
            {
                (_machine as IDisposable)?.Dispose();
            }
        }
#pragma warning disable CA1031 // It's over in any case, and the log has all that it was told.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            _host.Noted($"The state machine didn't end in order. {failure.Message}");
        }
    }

    private async Task ServeAllAsync()
    {
        while (true)
        {
            if (!_queue.HasNext(out bool isStopping) && (isStopping || _rebuild is null))
            {
                if (isStopping)
                {
                    await EndInOrderAsync();
                    return;
                }

                await _queue.WaitAsync();
                continue;
            }

            object? request = null;
            try
            {
                // Before anything is taken out of the queue: what waits there can be told that time is over.
                if (_rebuild is { } rebuild)
                {
                    _rebuild = null;
                    await RebuildAsync(rebuild);
                }
                else if (_starting is { } starting)
                {
                    _starting = null;
                    await starting.StartAsync(_context);
                }
                else if ((request = _queue.Take()) is not null)
                {
                    await ServeAsync(request);
                }
            }
            catch (InvariantViolationException bug)
            {
                Note?.Fail();
                _host.ApplierFailed(bug);
                _queue.Close($"This node has failed: {bug.Message}");
                return;
            }
#pragma warning disable CA1031 // Whatever the application throws ends here, in one place, loudly.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                if (_queue.IsStopping)
                {
                    // Ended from outside, likely. What it didn't apply, it applies at the next start.
                    return;
                }

                ApplyHaltedException halted = failure as ApplyHaltedException ?? WhyHalted(failure);
                Note?.Stop();
                _host.ApplyHalted(halted);

                // Its commit failed, and nobody has asked for it yet.
                if (request is PendingRead unasked)
                {
                    unasked.TryFail(new ReadFailedException(RejectReason.ApplyHalted, halted.Message));
                    _queue.EndAnswer(unasked);
                }

                _rebuild = await RefuseAsync(halted);
                if (_rebuild is null)
                {
                    return;
                }
            }
        }
    }

    // Only from between two requests: of what fails in the midst of one, nothing may be kept.
    private async ValueTask EndInOrderAsync()
    {
        try
        {
            await CommitAsync(Applied);
        }
#pragma warning disable CA1031 // The next start applies it again.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            _host.Noted($"The last writes weren't committed to the state machine. {failure.Message}");
        }
    }

    private async ValueTask ServeAsync(object request)
    {
        if (request is not (ApplyWork or ApplyHaltedException))
        {
            await CommitAsync(Applied);
        }

        switch (request)
        {
            case CommitRequest:
                break;
            case ApplyWork work:
                await ApplyAsync(work);

                // The answers go out before the next command is carried out.
                using (InlineWork.Gather())
                {
                    _host.Applied(work);
                }

                break;
            case PendingRead read when _disk is { QueriesRunBeside: true } && read.Visit is null:
                _answering.RemoveAll(static answering => answering.IsCompleted);
                _answering.Add(AnswerBesideAsync(read));
                break;
            case PendingRead read:
                await AnswerAsync(read);
                break;
            case RestoreRequest restore:
                await RestoreAsync(restore);
                _host.Restored(restore.Last, Position);
                break;
            case OpenRequest:
                _committed = Applied = _rows!.Load(await _disk!.OpenAsync(_context));
                State.Sessions.Rows = _rows;
                TellRows();
                _host.Opened(Position);
                break;
            case ApplyHaltedException why:
                throw why;
            case SkipRequest skip:
                _toSkip.Add(skip.Entry);
                break;
            case GapRequest gap:
                Applied = gap.End;
                await CommitAsync(Applied);
                EndWatched();
                TellRows();
                _host.Restored(gap.End, Position);
                break;
            case SuspendRequest suspend:
                _wrong = suspend.Why;
                _host.ApplyHalted(suspend.Why);
                break;
            default:
                await CaptureAsync((CaptureRequest)request);
                break;
        }
    }

    private async ValueTask RestoreAsync(RestoreRequest restore)
    {
        using (restore.Content)
        {
            if (restore.Last.Index <= Applied.Index)
            {
                // The disk was further than the log knew when it asked for this.
                return;
            }

            State.Restore(restore.Content);
            if (!restore.IsWithoutMachine && NoStateMachine.FindState(restore.Content) is { } state)
            {
                await _machine.RestoreAsync(state);
            }
        }

        if (_disk is { } disk)
        {
            await disk.CommitAsync(_rows!.TakeAll(restore.Last) with { ReplacesWrongState = _wrong is not null });
            _committed = restore.Last;
        }

        _wrong = null;
        if (restore.Last.Index > _toldThrough)
        {
            TellRows();
        }

        Applied = restore.Last;
        EndWatched();
    }

    private void TellRows()
    {
        foreach ((NodeId node, string address) in State.Addresses.Addresses)
        {
            _host.AddressNoted(node, address);
        }

        foreach (LogIndex entry in State.Skips.Entries)
        {
            _host.EntrySkipped(entry);
        }

        foreach ((GroupId group, Membership members) in State.Groups.Groups)
        {
            _host.GroupCreated(group, members, LogIndex.Zero);
        }
    }
}
