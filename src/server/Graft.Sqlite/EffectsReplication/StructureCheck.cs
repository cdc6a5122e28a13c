namespace Graft.Sqlite;

/// <summary>Runs SQLite's integrity checks on pinned versions, beside the writer. Thread-safe.</summary>
/// <remarks>
/// Pages that match their hashes are the same on every node, so damage in their structure raises an alarm and is never
/// treated as a fault of this node. The page store itself handles a page that fails its hash.
/// </remarks>
/// <param name="services">The clock and the alarm.</param>
/// <param name="pinNewest">Pins the newest version.</param>
/// <param name="hasAgreedEngine">Returns whether this node reads with the SQLite version that wrote the schema.</param>
internal sealed class StructureCheck(ReplicaServices services, Func<ReaderPin> pinNewest, Func<bool> hasAgreedEngine)
{
    // A client that can make SQLite report corruption must not be able to keep a check running.
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private bool _isChecking;
    private long? _checkedAt;
    private string[]? _repair;
    private string? _damage;
    private ulong _generation;

    /// <summary>The damage found in the current generation; null if none is known.</summary>
    internal string? Damage => Volatile.Read(ref _damage);

    /// <inheritdoc cref="CorruptionCheck.TakeRepair"/>
    internal string[]? TakeRepair() => Interlocked.Exchange(ref _repair, null);

    /// <summary>Forgets all findings, because another file has replaced the database.</summary>
    /// <param name="generation">The new file's generation. Checks of older ones may still be running.</param>
    internal void Forget(ulong generation)
    {
        lock (_gate)
        {
            (_checkedAt, _repair, _damage, _generation) = (null, null, null, generation);
        }
    }

    /// <summary>Records damage, and raises the alarm unless damage is already known.</summary>
    /// <param name="damage">SQLite's description.</param>
    /// <param name="generation">The generation that has the damage; by default the current one.</param>
    internal void Report(string damage, ulong generation = ulong.MaxValue)
    {
        damage = damage.ReplaceLineEndings(" ");
        lock (_gate)
        {
            if (generation < _generation || _damage is not null)
            {
                return;
            }

            _damage = damage;
        }

        services.Alarm?.Invoke(
            $"The database is damaged on all nodes ({damage}). Requests that read the damaged pages fail. "
                + "Restore a backup, or restore the archive to a time before the damage."
        );
    }

    /// <summary>Starts a full check in the background if an error suggests damage and no check is recent.</summary>
    internal void Suspect(SqliteException failure)
    {
        lock (_gate)
        {
            if (
                !CorruptionCheck.IsCorruption(failure)
                || _isChecking
                || (_checkedAt is { } checkedAt && services.Time.GetElapsedTime(checkedAt) < RecheckInterval)
            )
            {
                return;
            }

            _isChecking = true;
        }

        _ = CheckInBackgroundAsync();
    }

    /// <summary>Checks all tables and indexes of the newest version. Needs a large stack.</summary>
    /// <exception cref="SqliteException">The store has failed or is closed.</exception>
    internal void CheckAll()
    {
        using ReaderPin pin = pinNewest();

        // Comparing indexes with their tables evaluates users' expressions.
        using var scope = MemoryScope.Enter(services.Memory);
        List<string> faults = Run(
            pin,
            static database => IntegrityCheck.Faults(database).Faults,
            CancellationToken.None
        );
        if (faults.Find(static fault => !IndexRepair.IsOfIndex(fault)) is { } damage)
        {
            Report(damage, pin.Generation);
        }
        else if (faults.Count > 0 && pin.Pages.Factory.Extensions.LacksCollation == false)
        {
            // Without an extension's collation, a valid index would seem inconsistent too.
            Volatile.Write(ref _repair, [.. IndexRepair.StatementsFor(faults)]);
        }
    }

    /// <summary>Runs the quick check that precedes a snapshot, and reports any damage.</summary>
    /// <exception cref="OperationCanceledException">The check was canceled.</exception>
    internal async ValueTask<bool> FindsDamageAsync(ReaderPin pin, CancellationToken cancellation)
    {
        List<string> faults = [];
        using (SqliteWorker worker = NewWorker())
        {
            await worker.RunAsync(() =>
                faults = Run(
                    pin,
                    static each => StoredDataCheck.Verdict(each) is { } fault ? [fault] : [],
                    cancellation
                )
            );
        }

        cancellation.ThrowIfCancellationRequested();
        faults.ForEach(fault => Report(fault, pin.Generation));
        return faults.Count > 0;
    }

    // A check that can't finish finds nothing, for example on a node whose older SQLite can't parse the schema.
    private List<string> Run(ReaderPin pin, Func<SqliteConnection, List<string>> check, CancellationToken cancellation)
    {
        List<string> faults;
        try
        {
            using SqliteConnection connection = pin.Pages.Open();
            using CancellationTokenRegistration interrupt = cancellation.Register(connection.Interrupt);
            faults = check(connection);
        }
        catch (InsufficientMemoryException)
        {
            return [];
        }
        catch (SqliteException exception)
        {
            bool isDamage =
                CorruptionCheck.IsCorruption(exception)
                || (CorruptionCheck.IsNotUnderstood(exception) && hasAgreedEngine());
            faults = isDamage ? [exception.Message] : [];
        }

        return pin.Pages.Failure is null && MemoryScope.Current is not { WasRefused: true } ? faults : [];
    }

    private async Task CheckInBackgroundAsync()
    {
        CallerContext.Leave();
        try
        {
            using SqliteWorker worker = NewWorker();
            await worker.RunAsync(CheckAll);
        }
        catch (SqliteException)
        {
            // The database was closed, or the store has reported its failure.
        }
        finally
        {
            lock (_gate)
            {
                (_isChecking, _checkedAt) = (false, services.Time.GetTimestamp());
            }
        }
    }

    // The snapshots of many databases would block the thread pool, so their copies continue on the check's thread.
    private SqliteWorker NewWorker() =>
        new(
            "SQLite check",
            services.Options.Inline,
            keepsCaller: services.Options.IsNamed,
            isOnDemand: services.Options.IsNamed
        );
}
