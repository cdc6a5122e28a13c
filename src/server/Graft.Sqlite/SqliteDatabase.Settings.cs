using Graft.Consensus;

namespace Graft.Sqlite;

/// <content>Agrees on the SQL engine and the settings of the cluster.</content>
public sealed partial class SqliteDatabase
{
    /// <summary>
    /// Proposes this node's engine (SQLite library and settings) for the cluster, unless one has already been agreed.
    /// Every node of a new cluster may propose, and the first proposal wins.
    /// </summary>
    /// <param name="timeout">The timeout. Zero means the node's default.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="RejectedException">
    /// The proposal was not accepted, for example because there is no leader. Try again.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">
    /// The proposal may have taken effect. Proposing again is safe.
    /// </exception>
    /// <exception cref="ReadFailedException">
    /// An engine was agreed, but this node did not apply the agreement in time and has not proposed its time zone.
    /// </exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public async ValueTask AgreeAsync(TimeSpan timeout = default, CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        if (!Machine.HasAgreed)
        {
            var options = new WriteOptions { Timeout = timeout };
            WriteResult agreed = await ProposeEngineAsync(options, cancellation);
            if (Machine.HasConfiguredTimeZone)
            {
                // This node knows whether the cluster has a time zone only after applying the agreement.
                await Group.WaitAsync(ReadConsistency.AtLeast(agreed.Index), timeout, cancellation);
            }
        }

        // Set the time zone before the first statement, which may use local time.
        if (Machine.TimeZoneProposal is { } zone)
        {
            await Group.WriteOwnedAsync(zone, new WriteOptions { Timeout = timeout }, cancellation);
        }
    }

    /// <summary>
    /// Sets the time zone that SQL uses for local time (<c>'localtime'</c> and <c>'utc'</c>). The change takes effect
    /// on all nodes at the same log position. Stored values are not changed.
    /// </summary>
    /// <param name="zone">The time zone, from <see cref="SqlTimeZone.Find"/>.</param>
    /// <param name="options">The deadline and session.</param>
    /// <param name="cancellation">Cancels the wait. The change may still take effect.</param>
    /// <exception cref="InvalidOperationException">The database must be converted first. Nothing was sent.</exception>
    /// <exception cref="RejectedException">The change was rejected and will not take effect.</exception>
    /// <exception cref="UnknownOutcomeException">The change may have taken effect. Repeating it is safe.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public async ValueTask SetTimeZoneAsync(
        SqlTimeZone zone,
        WriteOptions options = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        await AgreeBeforeAsync(options.Timeout, cancellation);
        if (Machine.TimeZone is null)
        {
            await RequireConversionAsync("set the time zone", options.Timeout, cancellation);
        }

        await Group.WriteOwnedAsync(SqlWire.Encode(zone), options, cancellation);
    }

    /// <summary>
    /// Sets whether <c>DROP TABLE</c> first deletes the table's rows and runs their foreign key actions, as SQLite does
    /// with foreign keys on. The setting is off by default, so that rebuilding a table keeps the rows that reference
    /// it. The change takes effect on all nodes at the same log position.
    /// </summary>
    /// <param name="isOn">The new value.</param>
    /// <param name="options">The deadline and session.</param>
    /// <param name="cancellation">Cancels the wait. The change may still take effect.</param>
    /// <returns>The log position of the change.</returns>
    /// <exception cref="InvalidOperationException">The database must be converted first. Nothing was sent.</exception>
    /// <exception cref="RejectedException">The change was rejected and will not take effect.</exception>
    /// <exception cref="UnknownOutcomeException">The change may have taken effect. Retrying is safe.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public async ValueTask<LogIndex> SetDropTableCascadeAsync(
        bool isOn,
        WriteOptions options = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        await AgreeBeforeAsync(options.Timeout, cancellation);
        if (Machine.DropTableCascade is null)
        {
            await RequireConversionAsync("set drop-table-cascade", options.Timeout, cancellation);
        }

        return await WriteSettingAsync(SqlWire.EncodeDropTableCascade(isOn), options, cancellation);
    }

    /// <summary>Returns a setting's value as of this node's applied log; zero if it is off or unsupported.</summary>
    /// <param name="setting">The setting.</param>
    public TimeSpan GetClusterSetting(ClusterSetting setting)
    {
        ArgumentNullException.ThrowIfNull(setting);
        return Machine.ClusterSettings?[setting] ?? TimeSpan.Zero;
    }

    /// <summary>Changes a setting on all nodes, at the same log position.</summary>
    /// <param name="setting">The setting.</param>
    /// <param name="value">The new value. Zero turns the setting off.</param>
    /// <param name="options">The deadline and session.</param>
    /// <param name="cancellation">Cancels the wait. The change may still take effect.</param>
    /// <returns>The log position of the change.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The value is outside the setting's range.</exception>
    /// <exception cref="InvalidOperationException">The database must be converted first. Nothing was sent.</exception>
    /// <exception cref="RejectedException">The change was rejected and will not take effect.</exception>
    /// <exception cref="UnknownOutcomeException">The change may have taken effect. Retrying is safe.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public async ValueTask<LogIndex> SetClusterSettingAsync(
        ClusterSetting setting,
        TimeSpan value,
        WriteOptions options = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(setting);
        byte[] command = setting.EncodeCommand(value);
        await RequireConversionAsync($"set {setting.Key}", options.Timeout, cancellation);
        return await WriteSettingAsync(command, options, cancellation);
    }

    /// <summary>Sets the size limit of a named database. Zero removes the limit.</summary>
    /// <exception cref="InvalidOperationException">The database is the default one, or isn't open yet.</exception>
    internal async ValueTask<LogIndex> SetMaxSizeAsync(long bytes, WriteOptions options, CancellationToken cancellation)
    {
        CallerContext.Leave();
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        if (Machine.IsNamed)
        {
            byte[] command = new DatabaseChange(DatabaseChangeKind.Resize, MaxBytes: bytes).Encode();
            if (await SendAsync(command, sender: null, cancellation, options) is { Answer.Refusal: null } written)
            {
                return written.Index;
            }
        }

        throw new InvalidOperationException(
            "max-size can only be set for a named database that is open. Select one with --database."
        );
    }

    /// <summary>
    /// Keeps proposing this node's engine until the cluster has agreed on one. A server must call this method, because
    /// remote clients cannot propose an engine.
    /// </summary>
    /// <param name="cancellation">Stops the loop without throwing.</param>
    public async Task UntilAgreedAsync(CancellationToken cancellation)
    {
        CallerContext.Leave();
        while ((!Machine.HasAgreed || Machine.TimeZoneProposal is not null) && !cancellation.IsCancellationRequested)
        {
            try
            {
                await AgreeAsync(default, cancellation);
                return;
            }
            catch (GraftException)
            {
                // There is no leader yet, or the response was lost.
            }
            catch (OperationCanceledException)
            {
                return;
            }

            await Machine.Time.PauseAsync(ProposalPause, cancellation);
        }
    }

    /// <summary>
    /// Runs the background loop for rolling engine upgrades. A node that was started with a different engine than the
    /// cluster uses announces that engine, and the cluster switches once all members have been started with it. Until
    /// then the node keeps using the agreed engine. A server must run this loop on every node, or a new SQLite version
    /// never takes over. The loop also repairs inconsistent indexes, and compacts the log after a <c>VACUUM</c> on a
    /// nearly full disk.
    /// </summary>
    /// <param name="cancellation">Stops the loop without throwing.</param>
    public async Task KeepAgreedAsync(CancellationToken cancellation)
    {
        CallerContext.Leave();

        // A change of engine deletes all offers, so the same offer must then be made again.
        (byte[] lastProposal, string? lastEngine) = ([], null);
        for (int pauses = 0; !cancellation.IsCancellationRequested; pauses++)
        {
            bool mayBeRunning = false;
            string? engine = Machine.InForce?.Value;
            if (
                Machine.NextProposal(Group.Members, Group.HasLeaderRole) is { } proposal
                && (
                    pauses >= PausesUntilRepeated
                    || engine != lastEngine
                    || !proposal.AsSpan().SequenceEqual(lastProposal)
                )
                && (
                    SqlCommandCodec.PeekOwnKind(proposal) != SqlCommandKind.Renew
                    || Machine.Budgets.TryBeginUpgrade(this)
                )
            )
            {
                try
                {
                    await Group.WriteOwnedAsync(proposal, default, cancellation);
                    (lastProposal, lastEngine, pauses) = (proposal, engine, 0);
                }
                catch (GraftException failure)
                {
                    // There is no leader, or the response was lost. The command is idempotent.
                    mayBeRunning =
                        failure is UnknownOutcomeException or RejectedException { Reason: RejectReason.TimedOut };
                }
                catch (OperationCanceledException)
                {
                    break;
                }
            }

            if (!mayBeRunning)
            {
                Machine.Budgets.EndUpgrade(this);
            }

            if (Machine.TakeSpaceFreed())
            {
                // Compaction can take a long time, so run it in the background.
                _ = CompactLogAsync();
            }

            if (Machine.TakeRepair() is { } repair)
            {
                _ = RepairAsync(repair, cancellation);
            }

            await Machine.Time.PauseAsync(TimeUntilNextRound(), cancellation);
        }

        Machine.Budgets.EndUpgrade(this);
    }

    private async ValueTask<LogIndex> WriteSettingAsync(
        byte[] command,
        WriteOptions options,
        CancellationToken cancellation
    )
    {
        WriteResult written = await Group.WriteOwnedAsync(command, options, cancellation);
        return SqlWire.DecodeAnswer(written.Answer).Refusal is { } refusal
            ? throw new InvalidOperationException($"{refusal.Message.TrimEnd('.')}.")
            : written.Index;
    }

    // The rounds of additional groups coincide, so that 200 idle databases wake the node once a second, not 200 times.
    private TimeSpan TimeUntilNextRound()
    {
        double phase = Math.IEEERemainder(Machine.Time.GetElapsedTime(0) / OfferInterval, 1);
        return Group.Id == GraftNode.DefaultGroup ? OfferInterval : OfferInterval * (1 - phase);
    }

    private async Task RepairAsync(SqlRequest repair, CancellationToken cancellation)
    {
        try
        {
            await ExecuteAsync(repair, default, cancellation);
        }
        catch (Exception exception) when (exception is GraftException or OperationCanceledException)
        {
            // A later query that hits an inconsistent index triggers another attempt, once the last integrity check is
            // ten minutes old.
        }
    }

    private async Task CompactLogAsync()
    {
        try
        {
            await Group.TakeSnapshotAsync();
        }
#pragma warning disable CA1031 // On any failure the log is unchanged until the next regular snapshot.
        catch (Exception)
#pragma warning restore CA1031
        { }
    }
}
