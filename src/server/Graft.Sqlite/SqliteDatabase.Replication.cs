namespace Graft.Sqlite;

/// <content>The conversion of an old database, and the calls that must wait for it.</content>
public sealed partial class SqliteDatabase
{
    private static readonly TimeSpan DefaultConversionWait = TimeSpan.FromSeconds(5);

    private readonly DatabaseConverter _converter;

    /// <summary>
    /// Converts an old database to <see cref="ReplicationMode.Effects"/> now, on all nodes at the same log position.
    /// The leader does that by itself, but waits longer after each failed attempt. The switch can't be undone. Does
    /// nothing if the database has been converted.
    /// </summary>
    /// <remarks>
    /// Every member must be reachable. All but witnesses must have the same data, and free disk space for three more
    /// copies of the database. The leader then sends its copy through the log. Writes wait for that transfer, roughly
    /// 20 seconds per gigabyte, and reads continue. Open interactive transactions fail and must be retried.
    /// </remarks>
    /// <param name="cancellation">Cancels the wait. The switch may still take effect.</param>
    /// <exception cref="InvalidOperationException">
    /// The cluster is not ready for the switch, and the message says why. Nothing was changed.
    /// </exception>
    /// <exception cref="RejectedException">The switch was rejected and will not take effect. Try again.</exception>
    /// <exception cref="UnknownOutcomeException">The switch may have taken effect. Repeating it is safe.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public async ValueTask SwitchToEffectsAsync(CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        if ((await TrySwitchToEffectsAsync(sender: null, cancellation)).Obstacle is { } obstacle)
        {
            throw new InvalidOperationException($"The database can't switch to effects replication: {obstacle}.");
        }
    }

    /// <summary>Asks the members whether they are ready for the switch, without comparing their states.</summary>
    /// <exception cref="RejectedException">This node can't catch up with the leader.</exception>
    internal async ValueTask<SwitchPlan> PlanSwitchAsync(CancellationToken cancellation)
    {
        await AgreeBeforeAsync(default, cancellation);
        await CatchUpAsync(cancellation);
        return await _converter.PlanAsync(cancellation);
    }

    /// <summary>Like <see cref="SwitchToEffectsAsync"/>, but returns an obstacle instead of throwing.</summary>
    /// <param name="sender">The user whose permissions the leader checks; null for this node.</param>
    /// <param name="cancellation">Cancels the wait. The switch may still take effect.</param>
    /// <returns>The plan from before the switch. Unless the plan has an obstacle, the database has switched.</returns>
    internal async ValueTask<SwitchPlan> TrySwitchToEffectsAsync(CommandSender? sender, CancellationToken cancellation)
    {
        SwitchPlan plan = await PlanSwitchAsync(cancellation);
        return plan.Obstacle is null && Machine.Conversion.IsPending
            ? plan with
            {
                Obstacle = await _converter.ConvertNowAsync(sender, cancellation),
            }
            : plan;
    }

    /// <summary>
    /// Waits for a conversion that nothing blocks, so that an application that starts together with its node isn't
    /// refused. Afterwards <see cref="ConversionGate"/> reflects the cluster's state, even if this node was behind.
    /// </summary>
    /// <exception cref="RejectedException">This node can't catch up with the leader.</exception>
    internal ValueTask AwaitConversionAsync(TimeSpan timeout, CancellationToken cancellation) =>
        Machine.Conversion.IsPending ? AwaitPendingConversionAsync(timeout, cancellation) : default;

    private async ValueTask AwaitPendingConversionAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        long start = Machine.Time.GetTimestamp();
        timeout = timeout > TimeSpan.Zero ? timeout : DefaultConversionWait;
        await CatchUpAsync(cancellation);
        while (
            Machine.Conversion is { IsPending: true, Obstacle: null } && Machine.Time.GetElapsedTime(start) < timeout
        )
        {
            await Task.Delay(ProposalPause, Machine.Time, cancellation);
        }
    }

    /// <summary>Waits until the database exists and has been converted.</summary>
    /// <exception cref="InvalidOperationException">The conversion is blocked, or takes too long.</exception>
    private async ValueTask RequireConversionAsync(string action, TimeSpan timeout, CancellationToken cancellation)
    {
        await AgreeBeforeAsync(timeout, cancellation);
        await AwaitConversionAsync(timeout, cancellation);
        if (Machine.Conversion.WhyNot(action) is { } reason)
        {
            throw new InvalidOperationException($"{reason}.");
        }
    }

    /// <summary>Waits until the database supports transactions and writes through SQL connections.</summary>
    /// <exception cref="RejectedException">The conversion is blocked, or takes too long.</exception>
    private async ValueTask RequireConnectionsAsync(string action, TimeSpan timeout, CancellationToken cancellation)
    {
        if (Machine.Conversion.BlocksConnections)
        {
            await AwaitConversionAsync(timeout, cancellation);
        }

        if (Machine.Conversion.BlocksConnections)
        {
            Machine.Conversion.ThrowIfPending(action);
        }
    }

    // Agrees on the engine of a new database, and switches it to effects replication if this node has an executor.
    private async ValueTask<WriteResult> ProposeEngineAsync(WriteOptions options, CancellationToken cancellation)
    {
        if (Machine.CreatesWithEffects)
        {
            try
            {
                WriteResult written = await Group.WriteOwnedAsync(
                    Machine.SwitchCommand(onlyIfNew: true),
                    options,
                    cancellation
                );

                // An error result comes from a leader without an executor, and has agreed on nothing.
                if (SqlWire.DecodeAnswer(written.Answer).Refusal is null)
                {
                    return written;
                }
            }
            catch (RejectedException exception) when (exception.Reason == RejectReason.Malformed)
            {
                // The database exists, and this node has not applied its agreement yet. The proposal below is harmless.
            }
        }

        return await Group.WriteOwnedAsync(Machine.Proposal, options, cancellation);
    }

    private async ValueTask CatchUpAsync(CancellationToken cancellation)
    {
        try
        {
            await Group.WaitAsync(ReadConsistency.Linearizable, default, cancellation);
        }
        catch (ReadFailedException exception)
        {
            throw new RejectedException(exception.Reason, exception.Message);
        }
    }
}
