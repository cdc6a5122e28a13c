using System.Runtime.CompilerServices;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Finds the database that a client selects, and confines native clients to theirs. Thread-safe.</summary>
/// <param name="root">The default database's authenticator.</param>
/// <param name="host">The node's databases, or null if its state machine isn't SQLite.</param>
internal sealed class DatabaseAccess(NodeAuthenticator root, DatabaseHost? host)
{
    // Clients allow five seconds for the whole handshake.
    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(50);

    private readonly ConditionalWeakTable<HostedDatabase, NodeAuthenticator> _authenticators = [];

    /// <summary>The authenticator for databases that don't exist. It accepts only administrators.</summary>
    internal NodeAuthenticator Missing { get; } = root.For(null);

    /// <summary>Whether any database has accounts.</summary>
    internal bool HasAccounts
    {
        get
        {
            IReadOnlyList<SqliteStateMachine> machines = host?.Machines ?? [];
            for (int i = 0; i < machines.Count; i++)
            {
                if (!machines[i].Accounts.Accounts.IsEmpty)
                {
                    return true;
                }
            }

            return false;
        }
    }

    private bool HasNames => host is { Lifecycle.RunsApplication: false };

    /// <summary>Returns a connection's database: null for the default one, and zero for an unknown name.</summary>
    internal static GroupId? SelectionOf(Hello hello) => hello.Group == GraftNode.DefaultGroup ? null : hello.Group;

    internal NodeAuthenticator For(HostedDatabase database) =>
        database.IsDefault ? root : _authenticators.GetOrAdd(database, static (key, parent) => parent.For(key), root);

    /// <summary>Starts the catch-up checks, so that even a database without clients completes its own.</summary>
    internal void CheckStates()
    {
        _ = root.State();
        foreach (HostedDatabase database in host?.All ?? [])
        {
            _ = For(database).State();
        }
    }

    /// <summary>Waits until this node knows the current names and administrators.</summary>
    internal ValueTask CatchUpAsync(TimeSpan timeout, CancellationToken cancellation) =>
        host?.CatchUpAsync(timeout, cancellation) ?? ValueTask.CompletedTask;

    /// <summary>Returns whether the cluster has a named database. Only a negative result needs a quorum.</summary>
    /// <exception cref="OverloadedException">The lookup timed out.</exception>
    internal async ValueTask<bool> HasNamedAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        if (!HasNames)
        {
            return false;
        }

        NamedGroups names = host!.Node.NamedGroups;
        if (names.List().Count == 0)
        {
            // Without a quorum, a wrong name shouldn't hold a request for its whole timeout.
            await RefreshNamesAsync(timeout < HandshakeTimeout ? timeout : HandshakeTimeout, cancellation);
        }

        return names.List().Count > 0;
    }

    /// <summary>Waits until this node knows the current names, unless it can't serve named databases.</summary>
    /// <exception cref="OverloadedException">The lookup timed out.</exception>
    internal async ValueTask RefreshNamesAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            // A witness serves no reads, and rules out named databases.
            if (HasNames && host!.Node.Group().Members.Find(host.Node.Id) is not { IsWitness: true })
            {
                await host.CatchUpAsync(timeout, cancellation);
            }
        }
        catch (GraftException)
        {
            throw Unresolved();
        }
    }

    /// <summary>Returns the selected database, or null if a linearizable read shows that it doesn't exist.</summary>
    /// <param name="selector">The name or ID. The ID takes precedence.</param>
    /// <param name="mayBeOutdated">Whether to catch up even if this node has an open database of that name.</param>
    /// <param name="timeout">The timeout.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="OverloadedException">The lookup timed out.</exception>
    internal async ValueTask<HostedDatabase?> ResolveAsync(
        DatabaseSelector selector,
        bool mayBeOutdated,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        try
        {
            return !HasNames ? null
                : selector.Id is { } id ? await host!.ResolveAsync(id, timeout, cancellation)
                : mayBeOutdated ? await host!.RefreshAsync(selector.Name!, timeout, cancellation)
                : await host!.ResolveAsync(selector.Name!, timeout, cancellation);
        }
        catch (GraftException)
        {
            throw Unresolved();
        }
    }

    /// <inheritdoc cref="IGroupLogins.SelectAsync"/>
    internal async ValueTask<(GroupId Group, ILogins Logins)> SelectAsync(Hello hello, CancellationToken cancellation)
    {
        var selector = new DatabaseSelector(hello.Group is null ? hello.GroupName : null, hello.Group);
        if (selector.Name is "")
        {
            return (default, HasNames ? Missing : new NoLogins());
        }

        if (selector.IsDefault)
        {
            return (GraftNode.DefaultGroup, root);
        }

        if (await ResolveAsync(selector, mayBeOutdated: true, HandshakeTimeout, cancellation) is not { } database)
        {
            // An ID reveals no name, so a client whose account was dropped with its database may learn the reason.
            return (selector.Id ?? default, selector.Id is null && HasNames ? Missing : new NoLogins());
        }

        NodeAuthenticator authenticator = For(database);
        if (authenticator.Unavailable is not null && hello.Login is null)
        {
            await authenticator.WaitForState(cancellation);
        }

        return (database.Id, authenticator);
    }

    /// <summary>The error for a failed lookup. Unauthenticated clients see it, so it has no details.</summary>
    internal static OverloadedException Unresolved() =>
        new(
            "this node can't look up the database now: the cluster has no leader, or the database isn't open here "
                + "yet; retry, or use another node",
            RetryAfter
        );

    /// <summary>Authorizes a connection that has selected a named database.</summary>
    internal HelloRefusal? Judge(Hello hello, GroupId selected) =>
        Find(selected) is { } authenticator
            ? authenticator.Judge(hello)
            : (selected == default && HasNames ? Missing.Judge(hello) : null)
                ?? new HelloRefusal(
                    HelloRefusal.NoSuchGroup,
                    0,
                    0,
                    new DatabaseSelector(hello.GroupName, selected == default ? null : selected).NotFound
                );

    /// <inheritdoc cref="IAuditingGuard.ForCallAsync"/>
    internal ValueTask<IAuditingGuard> ForCallAsync(
        Hello hello,
        GroupId group,
        ushort method,
        TimeSpan timeout,
        CancellationToken cancellation
    ) =>
        SelectionOf(hello) is null && !GroupNames.IsAssigned(group)
            ? new(root)
            : ConfineAsync(hello, group, method, timeout, cancellation);

    private async ValueTask<IAuditingGuard> ConfineAsync(
        Hello hello,
        GroupId group,
        ushort method,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        GroupId? selected = SelectionOf(hello);
        NodeAuthenticator guard = selected is { } id ? Find(id) ?? throw Dropped(id) : root;

        // These calls return only the members and the leader. Accounts of the default database monitor the cluster.
        if (
            method is CallMethod.Describe or CallMethod.Ready or CallMethod.ListMembers
            && (selected is null || group == selected || group == GraftNode.DefaultGroup)
        )
        {
            return guard;
        }

        bool isOfData = method is CallMethod.Write or CallMethod.Read or CallMethod.Sql;
        if (group != selected && (!guard.LastKnown(hello).Rights.IsAdministrator || (isOfData && selected is not null)))
        {
            throw new RejectedException(
                RejectReason.Unauthorized,
                $"This connection can't access {group}. Select that database, and log in with one of its accounts."
            );
        }

        try
        {
            if (isOfData && selected is null)
            {
                guard = For(
                    (host?.Find(group) is { IsCopying: false } found ? found : null)
                        ?? await ResolveAsync(new(null, group), mayBeOutdated: false, timeout, cancellation)
                        ?? throw Dropped(group)
                );
            }

            // No log orders an administrator's revocation with this database's data. Health reports need no quorum.
            if (method is not (CallMethod.Vitals or CallMethod.MemberVitals) && guard.IsExternal(hello))
            {
                await CatchUpAsync(timeout, cancellation);
            }
        }
        catch (Exception failure) when (failure is ReadFailedException or ApplyHaltedException)
        {
            throw new RejectedException(RejectReason.NoLeader, failure.Message);
        }

        return guard;
    }

    private static RejectedException Dropped(GroupId group) =>
        new(RejectReason.NoSuchGroup, new DatabaseSelector(null, group).NotFound);

    private NodeAuthenticator? Find(GroupId group) =>
        host?.Find(group) is { } database && For(database) is { IsDropped: false } authenticator ? authenticator : null;

    private sealed class NoLogins : ILogins
    {
        public bool Asks(Login login) => false;

        public Verifier? Find(Login login, string remote) => null;

        public void Tell(Login login, string remote, bool isProved) { }
    }
}
