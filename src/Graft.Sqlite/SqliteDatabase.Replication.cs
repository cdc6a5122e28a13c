namespace Graft.Sqlite;

/// <content>Switches the cluster from statement replication to effects replication.</content>
public sealed partial class SqliteDatabase
{
    /// <summary>
    /// Switches the database to <see cref="ReplicationMode.Effects"/> on all nodes, at the same log position. The
    /// switch can't be undone, and releases before 0.3.0 can't run on the nodes afterwards, even if the switch fails
    /// partway.
    /// Does nothing if the database already replicates effects.
    /// </summary>
    /// <remarks>
    /// Every member except witnesses must be reachable, have the same data, and have free disk space for three more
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
        await AgreeBeforeAsync(default, cancellation);
        await CatchUpAsync(cancellation);
        if (Machine.Replication == ReplicationMode.Effects)
        {
            return;
        }

        TimeSpan timeout = EndTimeout + TimeSpan.FromSeconds(Machine.DatabaseBytes / EndBytesPerSecond);
        string? obstacle = Machine.AllowsEffects
            ? await Group.SwitchPreflight.FindObstacleAsync(timeout + Machine.DigestTime, cancellation)
            : "not all members run Graft 0.3.0 or later; finish the upgrade first";
        if (obstacle is not null)
        {
            throw new InvalidOperationException($"The database can't switch to effects replication: {obstacle}.");
        }

        WriteResult written = await Group.WriteOwnedAsync(
            Machine.SwitchCommand(onlyIfNew: false),
            new WriteOptions { Timeout = timeout },
            cancellation
        );
        if (SqlWire.DecodeAnswer(written.Answer).Refusal is { } refusal)
        {
            throw new InvalidOperationException(
                $"The database can't switch to effects replication: {refusal.Message}."
            );
        }

        try
        {
            await Group.WaitAsync(ReadConsistency.AtLeast(written.Index), timeout, cancellation);
        }
        catch (GraftException)
        {
            // The switch is committed, and this node applies it when it has caught up.
        }
    }

    // Agrees on the engine of a new database, and also switches to effects replication if the options ask for it.
    private async ValueTask<WriteResult> ProposeEngineAsync(WriteOptions options, CancellationToken cancellation)
    {
        if (Machine.CreatesWithEffects)
        {
            try
            {
                return await Group.WriteOwnedAsync(Machine.SwitchCommand(onlyIfNew: true), options, cancellation);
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
