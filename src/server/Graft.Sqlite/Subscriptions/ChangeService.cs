using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>Answers the queries of subscribers from this node's newest version. Thread-safe.</summary>
/// <param name="queries">Lends the readers.</param>
/// <param name="accounts">The accounts and their permissions.</param>
/// <param name="time">The clock.</param>
/// <param name="newId">Generates an unguessable id.</param>
internal sealed class ChangeService(QueryService queries, AccountStore accounts, TimeProvider time, Func<ulong> newId)
{
    private volatile ChangeStatistics? _stored;

    internal ChangeNotifier Notifier { get; } = new();

    internal PeriodicWork Maintenance { get; } = new(time, TimeSpan.Zero, TimeSpan.FromSeconds(1));

    internal RowCopies Copies { get; } = new(time, newId);

    /// <summary>The statistics as of the last <see cref="RefreshStatisticsAsync"/>; null if there are none.</summary>
    internal ChangeStatistics? Statistics =>
        _stored is { } stored ? stored with { Waiting = Notifier.Waiting, Copies = Copies.Count } : null;

    /// <exception cref="SqliteException">The database can't be read.</exception>
    internal ValueTask RefreshStatisticsAsync(CancellationToken cancellation) =>
        queries.ReadInternalAsync(QueryPrincipal.Own, connection => _stored = ReadStatistics(connection), cancellation);

    /// <summary>Returns the encoded page or refusal for a query.</summary>
    /// <param name="query">The query.</param>
    /// <param name="asker">The requesting user and address.</param>
    /// <param name="user">The account whose permissions apply; null to allow reading everything.</param>
    /// <param name="copySource">This node, and the function that opens a reader for a copy.</param>
    /// <param name="cancellation">Cancels the query.</param>
    /// <exception cref="SqliteException">The database can't be read.</exception>
    internal async ValueTask<byte[]> AnswerAsync(
        ChangeQuery query,
        QueryPrincipal asker,
        string? user,
        (NodeId Node, Func<Reader> Open) copySource,
        CancellationToken cancellation
    )
    {
        try
        {
            ChangePage page = query.Kind is ChangeQueryKind.Newest or ChangeQueryKind.Changes
                ? await WaitAndReadAsync(query, asker, user, cancellation)
                : await CopyAsync(query, user, copySource.Open);
            page.Node = copySource.Node;
            return page.Encode();
        }
        catch (ChangeStreamException refusal)
        {
            return ChangePage.Encode(refusal);
        }
    }

    private static ChangeStatistics? ReadStatistics(SqliteConnection connection)
    {
        if (ChangeTable.ReadRetention(connection) is null)
        {
            return null;
        }

        ((ChangeRow floor, long? oldest), ChangeRow newest) = (
            ChangeRow.ReadOldest(connection),
            ChangeRow.ReadNewest(connection)
        );
        DateTimeOffset? oldestTime = oldest is { } value ? DateTimeOffset.FromUnixTimeMilliseconds(value) : null;
        return new ChangeStatistics(floor.Position, newest.Position, newest.Total - floor.Total, oldestTime, 0, 0)
        {
            StartsWithReset = ChangeRow.StartsWithReset(connection),
        };
    }

    private async ValueTask<ChangePage> WaitAndReadAsync(
        ChangeQuery query,
        QueryPrincipal asker,
        string? user,
        CancellationToken cancellation
    )
    {
        if (query.Wait == TimeSpan.Zero || query.Kind == ChangeQueryKind.Newest)
        {
            return await ReadAsync(query, asker, user, cancellation);
        }

        var filter = new ChangeFilter(query.Tables, user, accounts.Current);
        ChangeWaiter waiter = Notifier.Register(filter.Tables);
        try
        {
            ChangePage page = await ReadAsync(query, asker, user, cancellation);
            if (page is not { IsCaughtUp: true, Parts.Count: 0 } || page.Scope != filter.Scope)
            {
                return page;
            }

            long unchanged;
            using (time.CreateTimer(_ => Notifier.Wake(waiter), null, query.Wait, Timeout.InfiniteTimeSpan))
            using (cancellation.Register(() => Notifier.Wake(waiter)))
            {
                unchanged = await waiter.Woken.Task;
            }

            // The changes of other tables are passed over unread. They may have pushed the old position out by now.
            cancellation.ThrowIfCancellationRequested();
            return await ReadAsync(query with { After = Math.Max(page.Next, unchanged) }, asker, user, cancellation);
        }
        finally
        {
            Notifier.Wake(waiter);
        }
    }

    private async ValueTask<ChangePage> ReadAsync(
        ChangeQuery query,
        QueryPrincipal asker,
        string? user,
        CancellationToken cancellation
    )
    {
        // A query may wait for a reader. Permissions that were read earlier could be older than the reader's version.
        ChangePage? page = null;
        await queries.ReadInternalAsync(
            asker,
            connection =>
                page = ChangeReader.Read(connection, query, new ChangeFilter(query.Tables, user, accounts.Current)),
            cancellation
        );
        return page!;
    }

    private async ValueTask<ChangePage> CopyAsync(ChangeQuery query, string? user, Func<Reader> open)
    {
        RowCopy? copy =
            query.Kind == ChangeQueryKind.BeginCopy ? Copies.Begin(open, user) : Copies.Take(query.CopyId, user);
        try
        {
            if (query.Kind == ChangeQueryKind.EndCopy)
            {
                return new ChangePage();
            }

            if (copy is null)
            {
                throw ChangeErrors.CopyLost;
            }

            IReadOnlyList<string> tables = query.Kind == ChangeQueryKind.BeginCopy ? query.Tables : copy.Tables;
            ChangePage page =
                query.Kind == ChangeQueryKind.KeepCopy
                    ? new ChangePage()
                    : await copy.ReadAsync(query, new ChangeFilter(tables, user, accounts.Current));
            if (page.Committed == 0)
            {
                (page.CopyId, copy) = (Copies.Keep(copy), null);
            }

            return page;
        }
        finally
        {
            Copies.End(copy);
        }
    }
}
