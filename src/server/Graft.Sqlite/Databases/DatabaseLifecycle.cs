using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>Creates, lists and drops databases, on any node (docs/internals/databases.md). Thread-safe.</summary>
internal sealed class DatabaseLifecycle(DatabaseHost host)
{
    // An empty database occupies half of this.
    internal const long SizeLimitMin = 32 << 10;

    private static readonly TimeSpan CopyCheckMax = TimeSpan.FromSeconds(2);

    private ulong _requests;

    /// <summary>Completes once the archive has all entries of a retired database. Null without an archive.</summary>
    internal Func<HostedDatabase, CancellationToken, Task>? Seal { get; set; }

    /// <summary>Whether this is a node of <c>graft run</c>, which can't create databases.</summary>
    internal bool RunsApplication { get; set; }

    /// <summary>The number of named databases for which this node has enough file descriptors.</summary>
    internal int DescriptorCapacity { get; set; } = int.MaxValue;

    /// <summary>The number of named databases for which this node has enough file descriptors and memory.</summary>
    internal int Capacity => Math.Min(DescriptorCapacity, host.Memory.OfThisNode);

    private NamedGroups Registry => host.Node.NamedGroups;

    /// <summary>Creates a database, and waits until it is open. First waits for any drop of the same name.</summary>
    /// <param name="name">The name.</param>
    /// <param name="maxBytes">The size limit; zero for none, or null for the cluster's default.</param>
    /// <param name="request">Lets a retry recognize its own creation. Empty if the caller doesn't retry.</param>
    /// <param name="timeout">The time for all steps; zero for the default.</param>
    /// <param name="cancellation">Cancels the wait, but not the creation.</param>
    /// <param name="isRestoring">Whether the database starts as <see cref="DatabasePhase.Restoring"/>.</param>
    /// <param name="copy">The operation that will fill the database, which stays closed until then.</param>
    /// <exception cref="DatabaseException">The creation was refused, or is unfinished.</exception>
    /// <exception cref="GraftException">Nothing was created.</exception>
    internal async Task<DatabaseInfo> CreateAsync(
        string name,
        long? maxBytes,
        Guid request,
        TimeSpan timeout,
        CancellationToken cancellation,
        bool isRestoring = false,
        CopyOwner? copy = null
    )
    {
        CallerContext.Leave();
        ArgumentOutOfRangeException.ThrowIfNegative(maxBytes ?? 0, nameof(maxBytes));
        name = Validate(name);
        if (DatabaseNames.IsDefault(name))
        {
            throw Exists(name);
        }

        var attempts = new Attempts(host.Node.Runtime.Clock, timeout, cancellation);
        await ThrowIfUnsupportedAsync(attempts);
        int count = Registry.List().Count;
        if (count < GroupNames.CountMax && count >= DescriptorCapacity && Registry.Find(name) is null)
        {
            throw new DatabaseException(
                DatabaseError.LimitReached,
                $"The database '{name}' can't be created, because this node's limit on open files allows only "
                    + $"{DescriptorCapacity} named databases. Raise the limit (ulimit -n) on all nodes."
            );
        }

        if (
            count < GroupNames.CountMax
            && Registry.Find(name) is null
            && await host.Memory.FindProblemAsync(count + 1) is { } shortage
        )
        {
            throw new DatabaseException(
                DatabaseError.LimitReached,
                $"The database '{name}' can't be created, because {shortage}"
            );
        }

        request = request == Guid.Empty ? NewRequest() : request;

        // A restored database has the limit of its source, and may be larger than the default.
        maxBytes ??= isRestoring ? 0 : host.Default.DefaultMaxBytes ?? 0;
        if (maxBytes is > 0 and < SizeLimitMin && !isRestoring && copy is null)
        {
            throw new DatabaseException(
                DatabaseError.InvalidSize,
                $"The database '{name}' can't be created, because its size limit of {ByteSizes.Format(maxBytes.Value)} "
                    + $"leaves no space for data. Specify a limit of at least {ByteSizes.Format(SizeLimitMin)}."
            );
        }

        byte[] settings = DatabaseSteps.EncodeSettings(maxBytes.Value, isRestoring, copy);
        while (true)
        {
            (GroupCreationOutcome outcome, GroupId id) = await RegisterAndOpenAsync(
                name,
                settings,
                copy is not null,
                request,
                attempts
            );
            switch (outcome)
            {
                case GroupCreationOutcome.Created when host.Find(id) is { IsRetired: true }:
                    throw Unfinished($"The database '{name}' is still being dropped. Try again after the drop.");
                case GroupCreationOutcome.Created:
                    // A repeated restore replaces the data unless it is finished, so the phase must not be stale.
                    if (isRestoring && host.Find(id) is { Group: var group })
                    {
                        await attempts.RetryAsync(async () =>
                            await group.WaitAsync(ReadConsistency.Linearizable, attempts.Left, cancellation)
                        );
                    }

                    DatabaseInfo created = Describe(id) with { Name = name };
                    return !isRestoring || created.Phase is DatabasePhase.Open or DatabasePhase.Restoring
                        ? created
                        : throw Unfinished($"The database '{name}' is being created or dropped. Try again later.");
                case GroupCreationOutcome.NameTaken when host.Find(id) is { IsOpen: true }:
                    throw Exists(name);
                case GroupCreationOutcome.NameTaken when host.Find(id) is { IsCopying: true }:
                    throw new DatabaseException(
                        DatabaseError.Exists,
                        $"The database '{name}' already exists as an unfinished copy. Wait for that copy, or drop it."
                    );
                case GroupCreationOutcome.LimitReached:
                    throw new DatabaseException(
                        DatabaseError.LimitReached,
                        $"The database '{name}' can't be created, because the cluster has reached its limit of "
                            + $"{GroupNames.CountMax} named databases. Drop one first."
                    );
                default:
                    await WaitForDropAsync(id, attempts);
                    break;
            }
        }
    }

    /// <summary>Returns why the cluster can't create any database; null if it can.</summary>
    internal async Task<string?> FindCreationProblemAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        CallerContext.Leave();
        try
        {
            await ThrowIfUnsupportedAsync(new Attempts(host.Node.Runtime.Clock, timeout, cancellation));
            return null;
        }
        catch (DatabaseException refused) when (refused.Error == DatabaseError.Unsupported)
        {
            return refused.Message;
        }
    }

    /// <summary>Lists the databases, including every creation and drop that has completed.</summary>
    internal async Task<IReadOnlyList<DatabaseInfo>> ListAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        CallerContext.Leave();
        await host.CatchUpAsync(timeout, cancellation);

        // A backup omits unfinished copies, so this node must not be mistaken about one.
        HashSet<GroupId> confirmed = [];
        foreach (HostedDatabase copy in host.All.Where(static each => each.Machine.State is { IsCopying: true }))
        {
            Task current = copy.Group.WaitAsync(ReadConsistency.Linearizable, CopyCheckMax, cancellation).AsTask();
            if (await TryAsync(current) is null)
            {
                confirmed.Add(copy.Id);
            }
        }

        return [.. List().Select(each => each with { IsCopying = each.IsCopying && confirmed.Contains(each.Id) })];
    }

    /// <summary>Lists the databases as far as this node knows, starting with the default one.</summary>
    internal IReadOnlyList<DatabaseInfo> List() =>
        [
            Describe(GraftNode.DefaultGroup),
            .. Registry.List().Select(named => Describe(named.Id) with { Name = named.Name }),
            .. Registry.ListUnregistered().Select(Describe),
        ];

    /// <summary>Drops a database. The name is resolved once, so that no step can hit a successor.</summary>
    /// <remarks>A forced drop continues if the database can't be retired or archived.</remarks>
    /// <exception cref="DatabaseException">The drop was refused, or is unfinished.</exception>
    /// <exception cref="GraftException">Nothing was dropped.</exception>
    internal Task<DatabaseInfo> DropAsync(string name, bool force, TimeSpan timeout, CancellationToken cancellation) =>
        DropAsync(
            () => host.Find(Validate(name)) ?? throw DatabaseException.NotFound(name),
            force,
            timeout,
            cancellation
        );

    /// <inheritdoc cref="DropAsync(string, bool, TimeSpan, CancellationToken)"/>
    internal Task<DatabaseInfo> DropAsync(GroupId id, bool force, TimeSpan timeout, CancellationToken cancellation) =>
        DropAsync(() => host.Find(id) ?? throw DatabaseException.NotFound($"{id}"), force, timeout, cancellation);

    internal static string Validate(string name) =>
        DatabaseNames.FindProblem(name) is { } problem
            ? throw new DatabaseException(DatabaseError.InvalidName, problem)
            : DatabaseNames.Normalize(name);

    private static DatabaseException Exists(string name) =>
        new(DatabaseError.Exists, $"The database '{name}' already exists. Use another name.");

    private static DatabaseException Unfinished(string message) => new(DatabaseError.Unfinished, message);

    // Returns the reason if the step has failed.
    private static async Task<string?> TryAsync(Task step)
    {
        try
        {
            await step;
            return null;
        }
        catch (GraftException failure)
        {
            return failure.Message;
        }
    }

    private async Task ThrowIfUnsupportedAsync(Attempts attempts)
    {
        if (RunsApplication)
        {
            throw new DatabaseException(
                DatabaseError.Unsupported,
                "Databases can't be created under graft run, where the application creates its own files. Use a "
                    + "cluster of graft start."
            );
        }

        await host.CatchUpAsync(attempts.Left, attempts.Cancellation);
        HostedDatabase first = host.Find(GraftNode.DefaultGroup)!;
        await first.Database.AgreeBeforeAsync(attempts.Left, attempts.Cancellation);
        await first.Database.AwaitConversionAsync(attempts.Left, attempts.Cancellation);
        if (first.Machine.Conversion.WhyNot("create another database") is { } reason)
        {
            throw new DatabaseException(DatabaseError.Unsupported, $"{reason}.");
        }

        if (Array.Exists(first.Group.Members.Members.ToArray(), static member => member.IsWitness))
        {
            throw new DatabaseException(
                DatabaseError.Unsupported,
                "Databases can't be created in a cluster that has a witness. Replace the witness with a full member."
            );
        }
    }

    private async Task<GroupCreation> RegisterAndOpenAsync(
        string name,
        byte[] settings,
        bool isCopy,
        Guid request,
        Attempts attempts
    )
    {
        GroupCreation? creation = null;
        try
        {
            await attempts.RetryAsync(async () =>
                creation = await Registry.CreateAsync(name, request, settings, attempts.Left, attempts.Cancellation)
            );
            if (creation is { Outcome: GroupCreationOutcome.Created or GroupCreationOutcome.NameTaken, Id: var id })
            {
                await new DatabaseSteps(host, id, attempts).OpenAsync();
            }

            return creation.GetValueOrDefault();
        }
        catch (GraftException failure)
            when (creation is not null || attempts.SawUnknownOutcome || failure is not RejectedException)
        {
            throw Unfinished(
                isCopy
                    ? $"The copy '{name}' couldn't be started, and the cluster will remove it. {failure.Message}"
                    : $"The database '{name}' isn't open yet. If 'graft database list' shows it, the cluster will "
                        + $"finish creating it. {failure.Message}"
            );
        }
    }

    private async Task WaitForDropAsync(GroupId id, Attempts attempts)
    {
        while (Registry.List().FirstOrDefault(each => each.Id == id) is { } named)
        {
            if (attempts.IsOver)
            {
                throw Unfinished(
                    $"The database '{named.Name}' wasn't created, because one of that name is still being dropped. "
                        + (
                            named.IsHeld
                                ? "A forced drop needs every member, so start or remove the members that are down."
                                : "Drop it again to see what the drop is waiting for."
                        )
                );
            }

            await attempts.PauseAsync();
        }
    }

    private async Task<DatabaseInfo> DropAsync(
        Func<HostedDatabase> find,
        bool force,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        var attempts = new Attempts(host.Node.Runtime.Clock, timeout, cancellation);
        await host.CatchUpAsync(attempts.Left, cancellation);
        HostedDatabase database = find();
        if (database.IsDefault)
        {
            throw new DatabaseException(
                DatabaseError.InvalidName,
                "The default database can't be dropped, because it lists the other databases. Drop its tables instead."
            );
        }

        DatabaseInfo info = Describe(database.Id) with { Phase = DatabasePhase.Dropping };
        string? unretired = await TryAsync(new DatabaseSteps(host, info.Id, Step()).RetireAsync());
        if (unretired is not null && !force)
        {
            throw Unfinished(
                $"The database '{info.Name}' didn't confirm the drop, which may still take effect. Try again, or use "
                    + $"--force if the database doesn't work anymore. {unretired}"
            );
        }

        if (unretired is null && await TrySealAsync(database, Step()) is { } unsealed && !force)
        {
            throw Unfinished(
                $"The database '{info.Name}' is closed, and will be deleted once its last writes are in the archive. "
                    + $"To delete it without them, use --force. {unsealed}"
            );
        }

        Task deleting = attempts.RetryAsync(() =>
            Registry.DeleteAsync(info.Id, holdsName: unretired is not null, attempts.Left, cancellation)
        );
        return await TryAsync(deleting) is { } undeleted
            ? throw Unfinished($"The drop of the database '{info.Name}' is unfinished. Try again. {undeleted}")
            : info;

        Attempts Step() => force ? attempts.TakeThird() : attempts;
    }

    private async Task<string?> TrySealAsync(HostedDatabase database, Attempts attempts)
    {
        if (Seal is not { } seal || Registry.IsDeleted(database.Id))
        {
            return null;
        }

        using var timeout = new CancellationTokenSource(attempts.Left, host.Node.Runtime.Clock.Time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(
            timeout.Token,
            attempts.Cancellation,
            database.Closed
        );
        try
        {
            await seal(database, stop.Token);
            return null;
        }
#pragma warning disable CA1031 // An archive fails in many ways, none of which this project knows.
        catch (Exception failure) when (!attempts.Cancellation.IsCancellationRequested)
#pragma warning restore CA1031
        {
            // Another node may have finished the drop meanwhile.
            return Registry.IsDeleted(database.Id) ? null
                : failure is OperationCanceledException ? "The archive didn't respond in time."
                : failure.Message;
        }
    }

    internal DatabaseInfo Describe(GroupId id)
    {
        NamedGroup? named = Registry.Find(id);
        if (host.Find(id) is not { Machine: var machine } database)
        {
            return new DatabaseInfo("", id, named is null ? DatabasePhase.Dropping : DatabasePhase.Creating, 0, 0, 0);
        }

        DatabasePhase phase =
            database.IsRetired ? DatabasePhase.Dropping
            : named is null && !database.IsDefault ? DatabasePhase.Unregistered
            : machine.State is { IsRestoring: true, IsCopying: false } ? DatabasePhase.Restoring
            : database.IsOpen ? DatabasePhase.Open
            : DatabasePhase.Creating;
        long maxBytes = machine.State?.MaxBytes ?? DatabaseSteps.MaxBytesOf(named);
        return new DatabaseInfo(database.Name, id, phase, machine.UsedBytes, machine.DatabaseBytes, maxBytes)
        {
            IsCopying = machine.State is { IsCopying: true },
        };
    }

    internal Guid NewRequest()
    {
        Span<byte> bytes = stackalloc byte[2 * sizeof(ulong)];
        BinaryPrimitives.WriteUInt128LittleEndian(
            bytes,
            new UInt128(host.Node.Runtime.StartNumber, Interlocked.Increment(ref _requests))
        );
        return new Guid(bytes);
    }
}
