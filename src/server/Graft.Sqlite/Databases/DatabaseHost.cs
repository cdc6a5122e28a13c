using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// The SQL databases of one node, including the default one (docs/internals/databases.md). Creates their state
/// machines, finds them by name, and deletes the files of dropped ones. Thread-safe.
/// </summary>
/// <remarks>Dispose of this object before the node, which disposes of the state machines.</remarks>
internal sealed class DatabaseHost : IAsyncDisposable
{
    // A database without a quorum still serves local reads, so they must not wait long for the default group.
    private static readonly TimeSpan RecheckMax = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly SqliteOptions _options;
    private readonly IDatabaseFiles _files;
    private readonly DatabaseFinisher _finisher;
    private readonly List<Task> _upgrading = [];
    private volatile ImmutableSortedDictionary<GroupId, SqliteStateMachine> _machines;
    private volatile ImmutableSortedDictionary<GroupId, HostedDatabase> _hosted = ImmutableSortedDictionary<
        GroupId,
        HostedDatabase
    >.Empty;
    private volatile GraftNode? _node;
    private Action<HostedDatabase>? _added;
    private bool _isDisposed;

    /// <param name="options">The options of the default database.</param>
    /// <param name="files">Replaces the file system in a simulation.</param>
    internal DatabaseHost(SqliteOptions options, IDatabaseFiles? files = null)
    {
        options = options with { Budgets = options.CreateBudgets() };
        (_options, _files) = (options, files ?? new DatabaseDirectories(options.Directory));
        Default = new SqliteStateMachine(options);
        _machines = ImmutableSortedDictionary<GroupId, SqliteStateMachine>.Empty.Add(GraftNode.DefaultGroup, Default);
        Machines = [Default];
        Memory = new(options.Budgets.Memory?.Shares.Total, options.Clock, () => Node.AskPeersAsync(ReportTimeout));
        Lifecycle = new DatabaseLifecycle(this);
        Copier = new DatabaseCopier(this);
        _finisher = new DatabaseFinisher(this);
    }

    internal SqliteStateMachine Default { get; }

    internal DatabaseLifecycle Lifecycle { get; }

    internal DatabaseCopier Copier { get; }

    internal MemoryCapacity Memory { get; }

    /// <summary>All state machines, ordered by group, including those whose group is still starting.</summary>
    internal IReadOnlyList<SqliteStateMachine> Machines
    {
        get => Volatile.Read(ref field);
        private set => Volatile.Write(ref field, value);
    }

    /// <summary>The running databases, ordered by group. Empty before <see cref="Attach"/>.</summary>
    internal IReadOnlyList<HostedDatabase> All => [.. _hosted.Values];

    internal GraftNode Node =>
        _node ?? throw new RejectedException(RejectReason.NoLeader, "This node is still starting. Try again.");

    public async ValueTask DisposeAsync()
    {
        CallerContext.Leave();
        lock (_gate)
        {
            if (_isDisposed)
            {
                return;
            }

            _isDisposed = true;
        }

        foreach (HostedDatabase database in All)
        {
            database.Close();
        }

        await _finisher.DisposeAsync();
        foreach (Task upgrading in _upgrading)
        {
            await upgrading;
        }
    }

    /// <summary>The node's state machine factory. Returns null for a group that isn't a database.</summary>
    internal SqliteStateMachine? CreateMachine(GroupId id)
    {
        if (!GroupNames.IsAssigned(id))
        {
            return FindMachine(id);
        }

        var machine = new SqliteStateMachine(
            _options with
            {
                IsNamed = true,
                Replication = ReplicationMode.Effects,
                StatementRules = null,
                TimeZone = null,
                Disk = _files.DiskOf(id),
            }
        );
        machine.Remote.Drain.Timeout = Default.Remote.Drain.Timeout;
        lock (_gate)
        {
            _machines = _machines.SetItem(id, machine);
            Machines = [.. _machines.Values];
            if (_node is { } node)
            {
                _ = node.Runtime.RunUntilStopAsync(async () =>
                {
                    // The group starts after the factory has returned.
                    await Task.Yield();
                    HostOnceStarted(id);
                });
            }
        }

        return machine;
    }

    /// <summary>Starts hosting the groups of a node that has started.</summary>
    internal void Attach(GraftNode node)
    {
        lock (_gate)
        {
            _node = node;
        }

        foreach (GroupId id in _machines.Keys)
        {
            HostOnceStarted(id);
        }

        _finisher.Start();
    }

    /// <summary>Implements <see cref="NodeSeams.ListStoredGroups"/>.</summary>
    internal IEnumerable<GroupId> ListStored() => _files.List().Where(GroupNames.IsAssigned);

    /// <summary>Implements <see cref="NodeSeams.GroupDeleted"/>.</summary>
    internal void OnDeleted(GroupId id)
    {
        if (!GroupNames.IsAssigned(id))
        {
            return;
        }

        HostedDatabase? hosted;
        lock (_gate)
        {
            hosted = _hosted.GetValueOrDefault(id);
            (_hosted, _machines) = (_hosted.Remove(id), _machines.Remove(id));
            Machines = [.. _machines.Values];
        }

        hosted?.Close();
        try
        {
            _files.Delete(id);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            _node?.Runtime.Events?.Noted(
                id,
                $"The files of this dropped database can't be deleted. The next start tries again. {failure.Message}"
            );
        }
    }

    internal SqliteStateMachine? FindMachine(GroupId id) => _machines.GetValueOrDefault(id);

    /// <summary>Finds a database in any phase, as far as this node knows.</summary>
    internal HostedDatabase? Find(GroupId id) =>
        _node is not { } node || (id != GraftNode.DefaultGroup && node.NamedGroups.IsDeleted(id))
            ? null
            : _hosted.GetValueOrDefault(id) ?? (node.NamedGroups.FindGroup(id) is { } group ? Host(group) : null);

    /// <inheritdoc cref="Find(GroupId)"/>
    internal HostedDatabase? Find(string name) =>
        DatabaseNames.IsDefault(name) ? Find(GraftNode.DefaultGroup)
        : _node?.NamedGroups.Find(name) is { } named ? Find(named.Id)
        : null;

    /// <summary>Calls back once for each present and future database, on any thread.</summary>
    internal IDisposable Watch(Action<HostedDatabase> added)
    {
        IReadOnlyList<HostedDatabase> present;
        lock (_gate)
        {
            _added += added;
            present = All;
        }

        foreach (HostedDatabase database in present)
        {
            added(database);
        }

        return new Subscription(this, added);
    }

    /// <summary>Waits until this node knows of all creations and drops that have completed.</summary>
    internal ValueTask CatchUpAsync(TimeSpan timeout, CancellationToken cancellation) =>
        new(Node.NamedGroups.CatchUpAsync(timeout, cancellation));

    /// <summary>Finds a database for a client, and waits until it is open.</summary>
    /// <returns>Null if the database definitely doesn't exist, or is being dropped.</returns>
    /// <exception cref="GraftException">The lookup failed, or the database didn't open in time.</exception>
    internal ValueTask<HostedDatabase?> ResolveAsync(string name, TimeSpan timeout, CancellationToken cancellation) =>
        ResolveAsync(() => Find(name), isDoubted: false, timeout, cancellation);

    /// <summary>Resolves a name that may have been reused, although this node still has an open database.</summary>
    /// <inheritdoc cref="ResolveAsync(string, TimeSpan, CancellationToken)"/>
    internal ValueTask<HostedDatabase?> RefreshAsync(string name, TimeSpan timeout, CancellationToken cancellation) =>
        ResolveAsync(() => Find(name), isDoubted: true, timeout, cancellation);

    /// <inheritdoc cref="ResolveAsync(string, TimeSpan, CancellationToken)"/>
    internal ValueTask<HostedDatabase?> ResolveAsync(GroupId id, TimeSpan timeout, CancellationToken cancellation) =>
        Node.NamedGroups.IsDeleted(id)
            ? default
            : ResolveAsync(() => Find(id), isDoubted: false, timeout, cancellation);

    private async ValueTask<HostedDatabase?> ResolveAsync(
        Func<HostedDatabase?> find,
        bool isDoubted,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        HostedDatabase? found = find();
        if (found is { IsDefault: true } || (!isDoubted && found is { IsOpen: true, Group.Leader: not null }))
        {
            return found;
        }

        var attempts = new Attempts(Node.Runtime.Clock, timeout, cancellation);
        bool wasOpen = found is { IsOpen: true };
        try
        {
            await CatchUpAsync(wasOpen ? attempts.AtMost(RecheckMax) : attempts.Left, cancellation);
        }
        catch (GraftException) when (wasOpen && find() is { IsOpen: true })
        {
            return found;
        }

        while ((found = find()) is { IsOpen: false, IsRetired: false })
        {
            if (attempts.IsOver)
            {
                throw new RejectedException(
                    RejectReason.NoLeader,
                    $"The database '{found.Name}' is still being created, or copied to this node. Try again."
                );
            }

            await attempts.PauseAsync();
        }

        return found is { IsRetired: false } ? found : null;
    }

    private void HostOnceStarted(GroupId id)
    {
        // The state machine exists, so this only waits for a start that is in progress.
        _ = Node.Runtime.FindOrCreate(id);
        _ = Find(id);
    }

    private HostedDatabase? Host(GraftGroup group)
    {
        HostedDatabase? hosted;
        Action<HostedDatabase>? added;
        lock (_gate)
        {
            if (_hosted.TryGetValue(group.Id, out hosted) || FindMachine(group.Id) is not { } machine)
            {
                return hosted;
            }

            hosted = new HostedDatabase(new SqliteDatabase(group, machine), Node.NamedGroups);
            _hosted = _hosted.Add(group.Id, hosted);
            if (_isDisposed)
            {
                hosted.Close();
                return hosted;
            }

            added = _added;
            if (!hosted.IsDefault)
            {
                _upgrading.RemoveAll(static each => each.IsCompletedSuccessfully);
                _upgrading.Add(KeepAgreedAsync(hosted));
            }
        }

        added?.Invoke(hosted);
        return hosted;
    }

    private static async Task KeepAgreedAsync(HostedDatabase hosted)
    {
        CallerContext.Leave();

        // The caller holds the lock.
        await Task.Yield();
        await hosted.Database.KeepAgreedAsync(hosted.Closed);
    }

    private sealed class Subscription(DatabaseHost host, Action<HostedDatabase> added) : IDisposable
    {
        public void Dispose()
        {
            lock (host._gate)
            {
                host._added -= added;
            }
        }
    }
}
