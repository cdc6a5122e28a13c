using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>Creates a database as a copy of another one (docs/internals/databases.md, "Copy"). Thread-safe.</summary>
#pragma warning disable CA1001 // The semaphore's wait handle is never created.
internal sealed class DatabaseCopier(DatabaseHost host)
#pragma warning restore CA1001
{
    // Each copy holds SQLite connections, and several times the source's size on this node's disk.
    private const int ConcurrentMax = 2;
    private const int AttemptsMax = 3;

    private static readonly TimeSpan UploadLifetime = TimeSpan.FromDays(1);

    // A node that the leader can't reach for this long has lost its copies.
    private static readonly TimeSpan AbsenceMax = TimeSpan.FromSeconds(10);

    private readonly SemaphoreSlim _slots = new(ConcurrentMax);
    private ImmutableHashSet<CopyOwner> _running = [];

    private NamedGroups Registry => host.Node.NamedGroups;

    /// <summary>Creates the copy, and waits until it is open.</summary>
    /// <param name="request">What to copy.</param>
    /// <param name="createBuffer">Creates a seekable, temporary stream for the source's data.</param>
    /// <param name="stopping">Abandons the copy.</param>
    /// <exception cref="DatabaseException">The copy was refused, has failed, or has an unknown outcome.</exception>
    /// <exception cref="GraftException">Nothing was created.</exception>
    internal async Task<DatabaseInfo> CopyAsync(
        CopyRequest request,
        Func<Stream> createBuffer,
        CancellationToken stopping
    )
    {
        CallerContext.Leave();
        request = request with
        {
            Name = DatabaseLifecycle.Validate(request.Name),
            Source = DatabaseLifecycle.Validate(request.Source),
            Id = request.Id == Guid.Empty ? host.Lifecycle.NewRequest() : request.Id,
        };
        await ThrowIfUnsupportedAsync(request, stopping);
        while (true)
        {
            if (await FindEarlierAttemptAsync(request, stopping) is { } finished)
            {
                return finished;
            }

            HostedDatabase source = await FindSourceAsync(request, stopping);
            var owner = new CopyOwner(host.Node.Id, host.Lifecycle.NewRequest());
            ImmutableInterlocked.Update(ref _running, all => all.Add(owner));
            try
            {
                // Without a limit of its own or of the source, the copy gets that of any new database.
                DatabaseInfo created = await host.Lifecycle.CreateAsync(
                    request.Name,
                    request.MaxBytes,
                    request.Id,
                    request.Timeout,
                    stopping,
                    copy: owner
                );
                if (CopyOwner.Of(Registry.Find(created.Id)) == owner && host.Find(created.Id) is { } target)
                {
                    return await CompleteAsync(request, source, target, createBuffer, stopping);
                }
            }
            finally
            {
                ImmutableInterlocked.Update(ref _running, all => all.Remove(owner));
            }
        }
    }

    /// <summary>Retires an unfinished copy if its owner has ended, or if this leader can't reach the owner.</summary>
    internal async Task AbandonIfInterruptedAsync(HostedDatabase copy)
    {
        if (Registry.Find(copy.Id) is null)
        {
            // After a restart, this node may not have applied the registration yet.
            await host.CatchUpAsync(timeout: default, copy.Closed);
        }

        CopyOwner? owner = CopyOwner.Of(Registry.Find(copy.Id));
        if (owner is { Node: var node } && node != host.Node.Id)
        {
            if (!await IsAbsentAsync(node))
            {
                return;
            }

            await Task.Delay(AbsenceMax, host.Node.Runtime.Clock.Time, copy.Closed);
            if (!await IsAbsentAsync(node))
            {
                return;
            }
        }
        else if (owner is { } own && Volatile.Read(ref _running).Contains(own))
        {
            return;
        }

        await StepsOf(copy, timeout: default, copy.Closed).EndCopyAsync(DatabaseChangeKind.AbandonCopy);
    }

    private static DatabaseException Failed(string reason) => new(DatabaseError.CopyFailed, reason);

    private static DatabaseException Unknown(CopyRequest request, string reason) =>
        new(
            DatabaseError.Unfinished,
            $"The copy '{request.Name}' may not have finished. The cluster removes it unless it is complete, so "
                + $"check 'graft database list'. {reason}"
        );

    private static ImmutableArray<SettingValue> SettingsOf(HostedDatabase source) =>
        [.. ReplicatedSettings.Read(source.Machine).Where(static each => each.Setting.AppliesTo(isNamed: true))];

    private DatabaseSteps StepsOf(HostedDatabase target, TimeSpan timeout, CancellationToken cancellation) =>
        new(host, target.Id, new Attempts(host.Node.Runtime.Clock, timeout, cancellation));

    private async Task<bool> IsAbsentAsync(NodeId node)
    {
        GraftGroup first = host.Find(GraftNode.DefaultGroup)!.Group;
        return first.HasLeaderRole
            && !(await first.StatusAsync()).Peers.Any(peer => peer.Node == node && peer.Link is { IsConnected: true });
    }

    private async Task ThrowIfUnsupportedAsync(CopyRequest request, CancellationToken cancellation)
    {
        if (await host.Lifecycle.FindCreationProblemAsync(request.Timeout, cancellation) is { } problem)
        {
            throw new DatabaseException(DatabaseError.Unsupported, problem);
        }
    }

    // Waits until an earlier attempt of the request has opened its copy, or that copy has been dropped.
    private async Task<DatabaseInfo?> FindEarlierAttemptAsync(CopyRequest request, CancellationToken cancellation)
    {
        try
        {
            while (Registry.Find(request.Name) is { } named && named.Request == request.Id)
            {
                var attempts = new Attempts(host.Node.Runtime.Clock, request.Timeout, cancellation);
                if (host.Find(named.Id) is { } copy)
                {
                    // The wait for a large copy has no time limit, but ends with the loss of the quorum.
                    await attempts.RetryAsync(async () =>
                    {
                        if (!Registry.IsDeleted(copy.Id))
                        {
                            await copy.Group.WaitAsync(ReadConsistency.Linearizable, attempts.Left, cancellation);
                        }
                    });
                    if (copy.IsOpen)
                    {
                        return host.Lifecycle.Describe(copy.Id);
                    }

                    if (copy.IsRetired)
                    {
                        await DropAsync(copy, request.Timeout, cancellation);
                    }
                }

                await Task.Delay(TimeSpan.FromMilliseconds(250), host.Node.Runtime.Clock.Time, cancellation);
            }

            return null;
        }
        catch (Exception failure) when (failure is GraftException or OperationCanceledException)
        {
            throw Unknown(request, failure.Message);
        }
    }

    private async Task<HostedDatabase> FindSourceAsync(CopyRequest request, CancellationToken cancellation)
    {
        HostedDatabase source = await host.RefreshAsync(request.Source, request.Timeout, cancellation)
            ?? throw DatabaseException.NotFound(request.Source);
        await source.Group.WaitAsync(ReadConsistency.Linearizable, request.Timeout, cancellation);
        return source.Machine.State is { IsRestoring: true }
            ? throw Failed($"The database '{source.Name}' can't be copied, because its restore is unfinished.")
            : source;
    }

    private async Task<DatabaseInfo> CompleteAsync(
        CopyRequest request,
        HostedDatabase source,
        HostedDatabase target,
        Func<Stream> createBuffer,
        CancellationToken stopping
    )
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(stopping, source.Closed, target.Closed);
        string reason = "The copy was dropped, or its node had lost contact with the leader.";
        try
        {
            long maxBytes = await FillWithRetriesAsync(request, source, target, createBuffer, stop.Token);
            await StepsOf(target, request.Timeout, stop.Token).EndCopyAsync(DatabaseChangeKind.EndCopy, maxBytes);
        }
#pragma warning disable CA1031 // Whatever has failed, the copy must be removed.
        catch (Exception failure) when (failure is not InvariantViolationException)
#pragma warning restore CA1031
        {
            reason =
                stopping.IsCancellationRequested ? "The node is stopping. Repeat the request on another node."
                : source.IsRetired ? "The source was dropped."
                : target.IsRetired ? reason
                : failure is IOException full && DiskException.ErrorOf(full) == DiskError.NoSpace
                    ? "This node has too little disk space for a temporary copy of the source."
                : failure.Message;
        }

        try
        {
            // The copy's own log decides between the two ends, also after an unknown outcome.
            await StepsOf(target, request.Timeout, target.Closed).EndCopyAsync(DatabaseChangeKind.AbandonCopy);
        }
        catch (Exception failure) when (failure is GraftException or OperationCanceledException)
        {
            if (!Registry.IsDeleted(target.Id))
            {
                throw Unknown(request, reason);
            }
        }

        if (target.Machine.State is { IsRestoring: false })
        {
            return host.Lifecycle.Describe(target.Id) with { Name = request.Name };
        }

        try
        {
            await DropAsync(target, request.Timeout, stopping);
        }
        catch (Exception failure) when (failure is GraftException or DatabaseException or OperationCanceledException)
        {
            // The leader finishes the drop.
        }

        throw Failed($"The database '{source.Name}' couldn't be copied, so '{request.Name}' wasn't created. {reason}");
    }

    private async Task DropAsync(HostedDatabase copy, TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            await host.Lifecycle.DropAsync(copy.Id, force: false, timeout, cancellation);
        }
        catch (DatabaseException missing) when (missing.Error == DatabaseError.NotFound)
        {
            // The leader has finished the drop.
        }
    }

    // Returns the copy's size limit.
    private async Task<long> FillWithRetriesAsync(
        CopyRequest request,
        HostedDatabase source,
        HostedDatabase target,
        Func<Stream> createBuffer,
        CancellationToken cancellation
    )
    {
        await _slots.WaitAsync(cancellation);
        try
        {
            for (int attempt = 1; ; attempt++)
            {
                try
                {
                    await using Stream buffer = createBuffer();
                    return await FillAsync(request, source, target, buffer, cancellation);
                }
                catch (GraftException failure)
                    when (attempt < AttemptsMax
                        && failure
                            is not RejectedException { Reason: RejectReason.DiskFull or RejectReason.NoSuchGroup }
                    )
                {
                    // An election has interrupted the attempt. The next load replaces whatever has arrived.
                }
            }
        }
        finally
        {
            _slots.Release();
        }
    }

    private async Task<long> FillAsync(
        CopyRequest request,
        HostedDatabase source,
        HostedDatabase target,
        Stream buffer,
        CancellationToken cancellation
    )
    {
        ImmutableArray<SettingValue> settings = await ReadSourceAsync(request, source, buffer, cancellation);

        // The source may exceed its own limit, so only another limit is checked.
        long inherited =
            settings.FirstOrDefault(static each => each.Setting == ReplicatedSettings.MaxSize)?.Value as long? ?? 0;
        bool inherits = request.MaxBytes is null && inherited > 0;
        long maxBytes = inherits ? inherited : DatabaseSteps.MaxBytesOf(Registry.Find(target.Id));
        if (!inherits && maxBytes > 0 && buffer.Length > maxBytes)
        {
            throw Failed(
                $"Its {Words.Bytes(buffer.Length)} exceed the copy's max-size of {Words.Bytes(maxBytes)}. "
                    + "Specify a larger one."
            );
        }

        // The schema may need the extensions. Row changes start last, so that the load isn't one of them.
        await SetAsync(static each => each != ReplicatedSettings.Changes && each != ReplicatedSettings.MaxSize);
        buffer.Position = 0;
        SqlWritten loaded = await target.Database.LoadAsync(buffer, UploadLifetime, progress: null, cancellation);
        if (loaded.Answer.Refusal is { } refusal)
        {
            throw Failed(refusal.Message);
        }

        await SetAsync(static each => each == ReplicatedSettings.Changes);
        return maxBytes;

        async Task SetAsync(Func<ReplicatedSetting, bool> selects)
        {
            foreach (SettingValue value in settings.Where(each => selects(each.Setting)))
            {
                await StepsOf(target, request.Timeout, cancellation).SetAsync(value);
            }
        }
    }

    // Writes the source's data, and returns the settings of the same moment.
    private static async Task<ImmutableArray<SettingValue>> ReadSourceAsync(
        CopyRequest request,
        HostedDatabase source,
        Stream buffer,
        CancellationToken cancellation
    )
    {
        ImmutableArray<SettingValue> settings = await ReadSettingsAsync();
        await source.Machine.ExportAsync(buffer, cancellation);
        return (await ReadSettingsAsync())
            .Select(static each => $"{each}")
            .SequenceEqual(settings.Select(static each => $"{each}"), StringComparer.Ordinal)
            ? settings
            : throw new RejectedException(RejectReason.Superseded, "The source's settings kept changing. Try again.");

        async Task<ImmutableArray<SettingValue>> ReadSettingsAsync()
        {
            await source.Group.WaitAsync(ReadConsistency.Linearizable, request.Timeout, cancellation);
            source.Machine.Named.ThrowIfRetired();
            return source.Machine.TimeZone is null
                ? throw Failed("The source's settings can't be read. Check it with: graft doctor")
                : SettingsOf(source);
        }
    }
}
