namespace Graft.Sqlite;

/// <content>Switches the cluster from statement replication to effects replication.</content>
public sealed partial class SqliteDatabase
{
    private const string UpgradeUnfinished = "not all members run Graft 0.3.0 or later; finish the upgrade first";

    /// <summary>
    /// Switches the database to <see cref="ReplicationMode.Effects"/> on all nodes, at the same log position. The
    /// switch can't be undone, and releases before 0.3.0 can't run on the nodes afterwards, even if the switch fails
    /// partway.
    /// Does nothing if the database already replicates effects.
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
        ReplicationMode mode = Machine.Replication;
        string? obstacle =
            mode == ReplicationMode.Effects ? null
            : Machine.AllowsEffects ? await Group.SwitchPreflight.AskMembersAsync(cancellation)
            : UpgradeUnfinished;
        return new SwitchPlan(mode, Machine.CopyBytesMax, obstacle);
    }

    /// <summary>Like <see cref="SwitchToEffectsAsync"/>, but returns an obstacle instead of throwing.</summary>
    /// <param name="sender">The user whose permissions the leader checks; null for this node.</param>
    /// <param name="cancellation">Cancels the wait. The switch may still take effect.</param>
    /// <returns>The plan from before the switch. Unless the plan has an obstacle, the database has switched.</returns>
    internal async ValueTask<SwitchPlan> TrySwitchToEffectsAsync(CommandSender? sender, CancellationToken cancellation)
    {
        SwitchPlan plan = await PlanSwitchAsync(cancellation);
        if (plan.Mode == ReplicationMode.Effects || plan.Obstacle is not null)
        {
            return plan;
        }

        TimeSpan timeout = EndTimeout + TimeSpan.FromSeconds(Machine.DatabaseBytes / EndBytesPerSecond);
        if (
            await Group.SwitchPreflight.CompareStatesAsync(timeout + Machine.DigestTime, cancellation) is { } difference
        )
        {
            return plan with { Obstacle = difference };
        }

        WriteResult written = await Group.WriteOwnedAsync(
            Machine.WithSender(Machine.SwitchCommand(onlyIfNew: false), sender),
            new WriteOptions { Timeout = timeout },
            cancellation
        );
        if (SqlWire.DecodeAnswer(written.Answer).Refusal is { } refusal)
        {
            return plan with { Obstacle = refusal.Message };
        }

        try
        {
            await Group.WaitAsync(ReadConsistency.AtLeast(written.Index), timeout, cancellation);
        }
        catch (GraftException)
        {
            // The switch is committed, and this node applies it when it has caught up.
        }

        return plan;
    }

    // Agrees on the engine of a new database, and also switches to effects replication if the options ask for it.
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
