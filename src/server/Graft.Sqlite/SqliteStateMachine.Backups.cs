using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>
/// <content>Backups, as a database file or as an SQL dump, and the check of a file to load.</content>
/// </summary>
public sealed partial class SqliteStateMachine
{
    // The leader's copy, the log, and the new database.
    private const int LoadCopies = 3;

    /// <summary>
    /// Writes a backup of this node's current database, without Graft's internal tables. The result is an ordinary
    /// SQLite file.
    /// </summary>
    /// <remarks>
    /// Writes continue during the backup. To ensure that the data is up to date, call
    /// <see cref="GraftGroup.WaitAsync"/> first.
    /// </remarks>
    /// <param name="target">The destination stream.</param>
    /// <param name="vacuum">Whether to omit free pages. This is slower but produces a smaller file.</param>
    /// <param name="cancellation">Cancels the backup.</param>
    /// <exception cref="QueryFailedException">
    /// The database could not be copied, for example because this node has too little disk space for the copy.
    /// </exception>
    /// <exception cref="InvalidOperationException">The database is not open.</exception>
    /// <exception cref="OperationCanceledException">The backup was canceled.</exception>
    public async ValueTask BackupAsync(Stream target, bool vacuum = false, CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        await UseImageAsync(
            (image, token) =>
                image.WriteAsync(
                    target,
                    // Overwrite the dropped tables: they hold other clients' results, which must not leak into a file
                    // that is passed on.
                    static copy =>
                        copy.Execute(
                            $"PRAGMA secure_delete=ON; {WriterSession.WithoutOwnTables} PRAGMA journal_mode=DELETE"
                        ),
                    token,
                    vacuum
                ),
            cancellation
        );
    }

    /// <summary>Writes a backup that contains nothing of deleted rows, for a database of another owner.</summary>
    /// <inheritdoc cref="BackupAsync" path="/exception"/>
    internal ValueTask ExportAsync(Stream target, CancellationToken cancellation) =>
        UseImageAsync(
            (image, token) =>
                image.WriteAsync(
                    target,
                    static copy =>
                    {
                        copy.Execute($"{WriterSession.WithoutOwnTables} PRAGMA journal_mode=DELETE");
                        DeletedRows.Purge(copy);

                        // sqlite_stat4 contains samples of rows, which may have been deleted since.
                        LoadedDatabase.DropOtherStatistics(copy);
                    },
                    token,
                    vacuum: true
                ),
            cancellation
        );

    /// <summary>
    /// Writes this node's current database as an SQL script, like the <c>sqlite3</c> shell's <c>.dump</c>.
    /// </summary>
    /// <param name="target">The destination stream, which receives UTF-8.</param>
    /// <param name="tables">
    /// The tables to dump, with their indexes and triggers. If empty, the whole database is dumped.
    /// </param>
    /// <param name="cancellation">Cancels the dump.</param>
    /// <exception cref="KeyNotFoundException">
    /// One of <paramref name="tables"/> does not exist. Nothing was written.
    /// </exception>
    /// <exception cref="QueryFailedException">
    /// The database could not be copied, for example because this node has too little disk space for the copy.
    /// </exception>
    /// <exception cref="InvalidOperationException">The database is not open.</exception>
    /// <exception cref="OperationCanceledException">The dump was canceled.</exception>
    public async ValueTask DumpAsync(
        Stream target,
        IReadOnlyCollection<string> tables,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(target);
        ArgumentNullException.ThrowIfNull(tables);
        await UseImageAsync((image, token) => image.DumpAsync(target, tables, token), cancellation);
    }

    /// <summary>
    /// Checks a database before a load, in the same way as the nodes would, and performs any conversion that they would
    /// need.
    /// </summary>
    /// <returns>
    /// The converted data to write to the log, which the caller must dispose, or the reason for rejecting the database.
    /// Both are null if the source can be sent unchanged.
    /// </returns>
    /// <exception cref="RejectedException">There is not enough disk space.</exception>
    /// <exception cref="QueryFailedException">The conversion failed for another reason.</exception>
    internal ValueTask<(Stream? Converted, string? Refusal)> ConvertAsync(
        Stream source,
        CancellationToken cancellation
    ) => ConvertAsync(source, [], cancellation);

    /// <summary>Converts a database, and collects the lines of <see cref="SqlWritten.Warning"/>.</summary>
    internal async ValueTask<(Stream? Converted, string? Refusal)> ConvertAsync(
        Stream source,
        List<string> warnings,
        CancellationToken cancellation
    )
    {
        if (Extensions.Problem is { } problem)
        {
            throw new RejectedException(RejectReason.ApplyHalted, $"{problem} Nothing was loaded.");
        }

        using IDisposable? slot = await EnterLoadAsync(cancellation);
        await (Space?.ReclaimAsync(LoadCopies * source.Length, cancellation) ?? Task.CompletedTask);
        try
        {
            using var worker = new SqliteWorker("SQLite load", _services.Options.Inline) { Memory = Memory };
            return await ConvertedDatabase.MakeAsync(source, Factory, _services.Files, worker, warnings, cancellation);
        }
        catch (Exception exception)
            when (exception is DiskException { Error: DiskError.NoSpace }
                || (exception is SqliteException { Code: var code } && ResultCode.Primary(code) == ResultCode.Full)
            )
        {
            throw new RejectedException(
                RejectReason.DiskFull,
                "This node does not have enough disk space to check the database, which requires up to twice the "
                    + "database's size. Nothing was loaded. Free up disk space, or send the database to another node."
                    + Space?.ExplainUsage()
            );
        }
        catch (Exception exception) when (MemoryScope.IsShortage(exception))
        {
            return (null, MemoryErrors.Load);
        }
        catch (Exception exception) when (exception is DiskException or SqliteException)
        {
            throw new QueryFailedException(exception);
        }
    }

    /// <summary>Waits for one of the <see cref="NodeBudgets.Loads"/>. Returns null if none is needed.</summary>
    internal async ValueTask<IDisposable?> EnterLoadAsync(CancellationToken cancellation) =>
        _services.Loads is { } loads ? await loads.EnterAsync(cancellation) : null;

    /// <summary>Returns whether an uploaded database of this size goes to the <see cref="UploadSpool"/>.</summary>
    internal bool IsSpooled(long bytes) => bytes >= (_replica as EffectsReplica)?.Spool.BytesMin;

    // Each copy stays on the database's disk until it has been consumed. Unlimited concurrent copies could fill the
    // disk and block all writes.
    private async ValueTask UseImageAsync(
        Func<SqliteImage, CancellationToken, ValueTask> write,
        CancellationToken cancellation
    )
    {
        using IDisposable? slot = _services.Backups is { } backups ? await backups.EnterAsync(cancellation) : null;
        long bytes = DatabaseBytes;
        using BackupLease? lease = Space is { } space
            ? await space.LeaseAsync(bytes, cancellation)
                ?? throw CreateFullError(
                    "this node does not have enough free space for the temporary copy of the database that a backup "
                        + $"requires ({DiskUsage.Format(bytes)})."
                )
            : null;
        try
        {
            using SqliteImage image = TakeImage();
            image.ChargeTo(Memory);
            await write(image, lease?.Token ?? cancellation);
        }
        catch (Exception exception)
            when (exception is OperationCanceledException or SqliteException && lease is { IsRevoked: true })
        {
            throw CreateFullError(
                "the backup was canceled, because writes needed the space of its temporary copy. Add disk space, or "
                    + "take the backup from a follower."
            );
        }
        catch (Exception exception) when (MemoryScope.IsShortage(exception))
        {
            throw new QueryFailedException(new SqliteException(ResultCode.TooBig, MemoryErrors.Backup));
        }
        catch (SqliteException exception)
        {
            throw new QueryFailedException(exception);
        }

        QueryFailedException CreateFullError(string reason) =>
            new(new SqliteException(ResultCode.Full, $"The disk is full: {reason}{Space?.ExplainUsage()}"));
    }

    // A backup starts on any thread, possibly just as the replication mode changes.
    private SqliteImage TakeImage()
    {
        while (true)
        {
            IReplica replica = Replica;
            try
            {
                return _services.ForClient(replica).CaptureForBackup();
            }
            catch (Exception exception)
                when (exception is SqliteException or InvalidOperationException && replica != _replica)
            {
                // Try again on the new replica.
            }
        }
    }
}
