namespace Graft.Sqlite;

/// <summary>
/// Converts an old database: raises its rules to <see cref="RuleSets.LastForStatements"/>, and then switches it to
/// effects replication (docs/internals/sqlite-effects.md, <i>The conversion</i>). Thread-safe.
/// </summary>
/// <remarks>
/// Each step is one atomic command, and the applied state determines the next step. So any leader can continue after
/// a crash.
/// </remarks>
/// <param name="group">The database's group.</param>
/// <param name="machine">The group's state machine on this node.</param>
internal sealed class DatabaseConverter(GraftGroup group, SqliteStateMachine machine)
{
    private const string RetryRemedy = "To retry at once, run 'graft configuration set replication=effects'";

    // The assumed rate at which a node copies or indexes a database, while other disk I/O continues.
    private const long BytesPerSecond = 1024 * 1024;

    // Both steps pause writes, even if they fail. So the first delay before another attempt is a multiple of the
    // expected pause, and each further failure multiplies the delay.
    private const int PausesPerDelay = 10;
    private const int DelayFactor = 4;
    private static readonly TimeSpan DelayMax = TimeSpan.FromDays(1);

    private static readonly TimeSpan TimeoutMin = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private volatile Failure? _failure;

    private ConversionGate Gate => machine.Conversion;

    private TimeSpan StepTimeout => TimeoutMin + TimeSpan.FromSeconds(machine.DatabaseBytes / BytesPerSecond);

    // The last failure of the step that is due now.
    private Failure? LastFailure =>
        _failure is { } failure && failure.WasRaising == machine.NeedsNewerRules ? failure : null;

    private bool IsAttemptDue => LastFailure is not { } last || machine.Time.GetElapsedTime(last.At) >= last.Delay;

    /// <summary>Looks for obstacles, and on the leader, runs the conversion if there are none. Never throws.</summary>
    /// <returns>Whether further rounds are needed.</returns>
    internal async Task<bool> RunRoundAsync()
    {
        if (Gate is { IsPending: true, IsHeld: false })
        {
            try
            {
                // A node that replays an old part of the log must not act on that state, or report it.
                await group.WaitAsync(ReadConsistency.Linearizable, cancellation: CancellationToken.None);
                await AdvanceAsync();
            }
            catch (Exception exception) when (exception is GraftException or OperationCanceledException)
            {
                // The cluster has no leader, the node is stopping, or the failure has been recorded.
            }
        }

        // While a state is being opened, the current engine may not be the agreed one yet.
        return machine.AgreedRules is null || (Gate.IsPending && (machine.NeedsNewerRules || !Gate.IsWrapped));
    }

    /// <summary>Asks the members whether they are ready for the switch, without comparing their states.</summary>
    internal async Task<SwitchPlan> PlanAsync(CancellationToken cancellation)
    {
        ReplicationMode mode = machine.Replication;
        string? obstacle =
            mode == ReplicationMode.Effects ? null : await group.SwitchPreflight.AskMembersAsync(cancellation);
        return new SwitchPlan(mode, machine.CopyBytesMax, obstacle);
    }

    /// <summary>Runs the remaining steps now, on any node and regardless of earlier failures.</summary>
    /// <param name="sender">The user whose permissions the leader checks; null for this node.</param>
    /// <param name="cancellation">Cancels the wait. The conversion may still take effect.</param>
    /// <returns>The obstacle; null if the database has been converted.</returns>
    internal async Task<string?> ConvertNowAsync(CommandSender? sender, CancellationToken cancellation)
    {
        object attempt = new();
        while (!machine.Budgets.TryBeginUpgrade(attempt))
        {
            await Task.Delay(PollInterval, machine.Time, cancellation);
        }

        try
        {
            return await ConvertAsync(sender, cancellation);
        }
        finally
        {
            machine.Budgets.EndUpgrade(attempt);
        }
    }

    private async Task AdvanceAsync()
    {
        if (!Gate.IsPending)
        {
            return;
        }

        // Every node looks for obstacles, because each must be able to tell its own clients. That pauses nothing.
        string? obstacle = machine.NeedsNewerRules ? null : await FindObstacleAsync(CancellationToken.None);
        Gate.Obstacle = obstacle ?? LastFailure?.Reason ?? DescribeRefusedRules();
        if (obstacle is null && group.HasLeaderRole && IsAttemptDue && machine.Budgets.TryBeginUpgrade(this))
        {
            try
            {
                Gate.Obstacle = await ConvertAsync(sender: null, CancellationToken.None);
            }
            catch (GraftException failure)
            {
                Gate.Obstacle = LastFailure?.Reason ?? failure.Message.TrimEnd('.');
            }
            finally
            {
                machine.Budgets.EndUpgrade(this);
            }
        }
    }

    private async Task<string?> ConvertAsync(CommandSender? sender, CancellationToken cancellation)
    {
        if (machine.EncodeRaise() is var (offer, renewal))
        {
            // The change of engine is only valid after an offer of that engine.
            await group.WriteOwnedAsync(offer, default, cancellation);
            if (await AttemptAsync(isRaising: true, () => RaiseAsync(renewal, cancellation)) is { } refusal)
            {
                return refusal;
            }
        }

        return machine.Replication == ReplicationMode.Effects
            ? null
            : await FindObstacleAsync(cancellation)
                ?? await AttemptAsync(isRaising: false, () => SwitchAsync(sender, cancellation));
    }

    private async Task<string?> FindObstacleAsync(CancellationToken cancellation) =>
        await group.SwitchPreflight.AskMembersAsync(cancellation) is { } members
            ? $"{members}. Every member must take part, so repair or remove those that can't"
        : group.Divergence is { } divergence ? (await group.StatusAsync()).WithNames(divergence).TrimEnd('.')
        : null;

    // Under statement replication, every node has applied the refused command, and so knows the reason.
    private string? DescribeRefusedRules() =>
        machine is { NeedsNewerRules: true, EngineRefusal: { } refusal }
            ? $"{RulesRefused(refusal)}. {RetryRemedy}"
            : null;

    private static string RulesRefused(string reason) =>
        $"the change to {RuleSetLabel.Of(RuleSets.LastForStatements.Number)} was refused, because "
        + reason.TrimEnd('.');

    private async Task<string?> RaiseAsync(byte[] renewal, CancellationToken cancellation) =>
        await WriteAsync(renewal, cancellation) is { } refusal && machine.NeedsNewerRules
            ? RulesRefused(refusal)
            : null;

    private async Task<string?> SwitchAsync(CommandSender? sender, CancellationToken cancellation)
    {
        // A member that restarts during the comparison never reports, which is likely in a rolling upgrade. So only a
        // repeated attempt allows for a slow disk.
        TimeSpan timeout = (LastFailure is null ? TimeoutMin + machine.DigestTime : StepTimeout) + machine.DigestTime;
        string? obstacle = await group.SwitchPreflight.CompareStatesAsync(timeout, cancellation);
        if (obstacle is null)
        {
            long seconds = (long)SwitchPlan.PauseFor(machine.CopyBytesMax).TotalSeconds;
            Gate.OnSwitching?.Invoke(
                $"Converting the database to effects replication. Writes pause for about {seconds} s."
            );
            obstacle = await WriteAsync(
                machine.WithSender(machine.SwitchCommand(onlyIfNew: false), sender),
                cancellation
            );
        }

        // Another node may have switched the database in the meantime.
        return machine.Replication == ReplicationMode.Effects ? null : obstacle;
    }

    // Returns the command's error, if any.
    private async Task<string?> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation)
    {
        TimeSpan timeout = StepTimeout;
        WriteResult written = await group.WriteOwnedAsync(
            command,
            new WriteOptions { Timeout = timeout },
            cancellation
        );
        try
        {
            await group.WaitAsync(ReadConsistency.AtLeast(written.Index), timeout, cancellation);
        }
        catch (GraftException)
        {
            // The command is committed, and this node applies it when it has caught up.
        }

        return SqlWire.DecodeAnswer(written.Answer).Refusal?.Message;
    }

    // Runs a step that pauses writes or reads the whole database, and delays the next attempt if the step fails.
    private async Task<string?> AttemptAsync(bool isRaising, Func<Task<string?>> step)
    {
        try
        {
            return await step() is { } reason ? Record(reason) : null;
        }
        catch (GraftException failure)
        {
            Record(failure.Message);
            throw;
        }

        string Record(string reason)
        {
            long previous = _failure is { } last && last.WasRaising == isRaising ? last.Delay.Ticks : 0;
            long ticks = Math.Max(
                DelayFactor * previous,
                PausesPerDelay * SwitchPlan.PauseFor(machine.CopyBytesMax).Ticks
            );
            var failure = new Failure(
                isRaising,
                $"{reason.TrimEnd('.')}. {RetryRemedy}",
                machine.Time.GetTimestamp(),
                TimeSpan.FromTicks(Math.Min(ticks, DelayMax.Ticks))
            );
            _failure = failure;
            return failure.Reason;
        }
    }

    private sealed record Failure(bool WasRaising, string Reason, long At, TimeSpan Delay);
}
