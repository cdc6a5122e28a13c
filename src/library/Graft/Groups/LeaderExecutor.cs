using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Opens and closes a leader's executor, and tracks whether this node can execute commands.</summary>
/// <remarks>At most one executor exists at a time, so the next is opened only after the last is disposed.</remarks>
internal sealed class LeaderExecutor(
    GroupServices services,
    GroupSettings settings,
    IExecutingStateMachine machine,
    Applier applier,
    BatchWindow window,
    GroupInbox inbox,
    ExecutionCrashMarker crashes,
    ExecutionCounters counters
)
{
    /// <summary>An executor that takes longer than this to stop makes the node unfit to lead.</summary>
    internal static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(5);

    // Limits how often an executor that keeps failing is reopened.
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(250);

    // A fault costs the node its leadership at once, and a follower can't find out whether the fault persists.
    private static readonly TimeSpan ReportPeriod = TimeSpan.FromMinutes(10);

    // From the request to open an executor until that executor is disposed.
    private Task? _lifetime;
    private bool _isWanted;
    private string? _fault;
    private Instant _retryAt;
    private bool _isStuck;
    private bool _hasReported;

    /// <summary>The open executor's runner, or null while no executor is open.</summary>
    internal ExecutorRunner? Runner { get; private set; }

    /// <summary>The time at which the executor that is being closed counts as stuck.</summary>
    internal Instant NextDeadline { get; private set; } = Instant.Never;

    /// <summary>The reason that this node can't execute commands, or null.</summary>
    internal string? Problem =>
        _isStuck ? $"A command did not stop within {StopLimit.TotalSeconds:0} s. If it never stops, restart the node."
        : !machine.CanExecute
            ? machine.WhyNotExecute ?? "The state machine can apply effects, but can't execute commands on this node."
        : _fault;

    /// <inheritdoc cref="IExecutingStateMachine.CanExecute"/>
    internal bool IsSupported => machine.CanExecute;

    /// <summary>Whether the open executor must be closed.</summary>
    internal bool IsUnusable => Runner is { } runner && (!machine.CanExecute || runner.Failure is not null);

    /// <summary>Whether the runner has reported since the last call to <see cref="BeginTurn"/>.</summary>
    internal bool HasReported => Interlocked.CompareExchange(ref _hasReported, false, false);

    internal void BeginTurn(Instant now)
    {
        Interlocked.Exchange(ref _hasReported, false);
        if (now >= NextDeadline)
        {
            (_isStuck, NextDeadline) = (true, Instant.Never);
            services.Failure.ReportNotice(settings.Group, $"This node can't execute commands. {Problem}");
        }
    }

    /// <summary>Returns whether opening an executor is worth an attempt.</summary>
    internal bool MayOpen(Instant now) => !_isStuck && machine.CanExecute && now >= _retryAt;

    /// <summary>Opens an executor on the applied state, if none exists. A turn follows in any case.</summary>
    internal void Open()
    {
        if (_lifetime is null)
        {
            _isWanted = true;
            services.Scheduler.Start(() => _lifetime = UseAsync());
        }
    }

    /// <summary>Stops the executor and drops its view of the state.</summary>
    internal void Close()
    {
        if (_isWanted)
        {
            counters.CountReset();
            Runner?.Stop();

            // An executor that is still being opened waits for the applier, and runs no command that could be stuck.
            NextDeadline = Runner is null ? Instant.Never : services.Clock.Now + StopLimit;
            (Runner, _isWanted) = (null, false);
        }
    }

    /// <summary>Records a failure of this node, as opposed to a failure of a command.</summary>
    internal void Fail(Exception failure, Instant now)
    {
        (_fault, _retryAt) = ($"The executor failed. {failure.Message}", now + RetryPause);
        counters.RecordFault(_fault, ReportPeriod);
        services.Failure.ReportNotice(settings.Group, _fault);
    }

    /// <summary>Allows another attempt after a failure. The status still reports that failure.</summary>
    internal void Excuse() => _fault = null;

    /// <summary>Forgets the last failure, because a command was executed.</summary>
    internal void Recover()
    {
        _fault = null;
        counters.ClearFault();
    }

    /// <summary>Closes the executor because the group stops, and waits for its disposal, up to a timeout.</summary>
    internal Task StopAsync()
    {
        Task stopped = Task.CompletedTask;
        Close();
        services.Scheduler.Start(() => stopped = WaitForDisposalAsync());
        return stopped;
    }

    private async Task WaitForDisposalAsync()
    {
        if (
            _lifetime is { } lifetime
            && !await services.Clock.CompletesWithinAsync(lifetime, ApplyPipeline.MachineLimit)
        )
        {
            services.Failure.ReportNotice(
                settings.Group,
                $"The executor did not stop within {ApplyPipeline.MachineLimit.TotalSeconds:0} s. "
                    + "Shutdown continues without waiting for it."
            );
        }

        crashes.Close();
    }

    private async Task UseAsync()
    {
        Exception? failure = null;
        try
        {
            int partBytesMax = EffectsAppender.PartBytesMax(settings);
            OpenedExecutor opened = await applier.OpenExecutorAsync(partBytesMax);
            var runner = new ExecutorRunner(opened.Executor, opened.Last, partBytesMax, crashes, counters, Report)
            {
                HeldBytesLimit = Math.Min(ExecutorRunner.HeldBytesMax, services.Memory.BytesMax),
            };
            inbox.Post(_ => OnOpened(runner), runner.Stop);
            await runner.DisposeWhenStoppedAsync();
        }
#pragma warning disable CA1031 // Any failure of the executor makes the node unfit to lead, but must not stop the node.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            failure = exception;
        }

        inbox.Post(now => OnDisposed(failure, now));
    }

    private void OnOpened(ExecutorRunner runner)
    {
        if (_isWanted)
        {
            Runner = runner;
        }
        else
        {
            runner.Stop();
        }
    }

    private void OnDisposed(Exception? failure, Instant now)
    {
        // A halted or stopping applier refuses to open an executor, which is not the executor's fault.
        bool isRefused = failure is RejectedException { Reason: RejectReason.ApplyHalted or RejectReason.Stopping };
        if (failure is not null && (_isWanted || !isRefused))
        {
            Fail(failure, now);
        }

        (_lifetime, _isWanted, _isStuck, NextDeadline) = (null, false, false, Instant.Never);
    }

    // Called on the executor's thread. While a batch is in flight, no entry can be appended, and the batch's commit
    // triggers a turn anyway. Either we see that the batch has finished, or that turn sees the flag.
    private void Report()
    {
        Interlocked.Exchange(ref _hasReported, true);
        if (!window.IsCommitExpectedSoon)
        {
            using (InlineWork.Gather())
            {
                inbox.ScheduleInline();
            }
        }
    }
}
