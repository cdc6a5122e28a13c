using System.Text;
using Graft.Consensus;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Sends SQL reads to the databases of a <c>graft run</c> application, and rejects SQL writes. Thread-safe.
/// </summary>
/// <remarks>
/// The node's own database keeps the accounts and settings. If that database also has tables, which earlier versions
/// allowed, it serves every request that doesn't name a database.
/// </remarks>
internal sealed class ApplicationRouter(IApplicationData application) : ICallRouter
{
    internal const string WritesRefused =
        "the databases of a graft run application are read-only here, so writes and transactions aren't supported; "
        + "run the statement beside the application instead: graft exec -- sqlite3 DATABASE 'SQL'";

    private static readonly TimeSpan StartPause = TimeSpan.FromMilliseconds(200);

    private static readonly SqlQuery OwnTables = new([
        new SqlStatement("SELECT 1 FROM sqlite_master WHERE name NOT LIKE 'sqlite\\_%' ESCAPE '\\' LIMIT 1"),
    ]);

    private volatile Attached? _attached;

    private static OverloadedException Starting => new("the cluster is still starting; retry later", StartPause);

    /// <summary>Supplies the node's own database. Until then, clients are asked to retry.</summary>
    internal void Attach(SqliteDatabase own) =>
        _attached = new Attached(own, own.Machine.CreateExternalDatabases(application.Pin));

    /// <summary>
    /// Checks the structure of the application's databases. Reads pinned states, so commits continue.
    /// </summary>
    /// <returns>The first corruption found, or null if there is none.</returns>
    /// <exception cref="DatabaseFileException">A database could not be read, or the check was interrupted.</exception>
    internal async Task<string?> FindDamageAsync(CancellationToken cancellationToken)
    {
        ExternalDatabases databases = (_attached ?? throw Starting).Databases;
        using var worker = new SqliteWorker("SQLite check", inline: false);
        foreach (string name in application.Databases)
        {
            cancellationToken.ThrowIfCancellationRequested();
            string? fault = null;
            await worker.RunAsync(() => fault = databases.FindFault(name, cancellationToken));
            if (fault is not null)
            {
                return $"The database '{name}' is corrupt: {fault.ReplaceLineEndings(" ")}";
            }
        }

        return null;
    }

    /// <summary>Whether the node's own database has tables.</summary>
    /// <inheritdoc cref="SqliteDatabase.QueryAsync" path="/exception"/>
    internal async ValueTask<bool> HasOwnTablesAsync(
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        // The index of such a read may belong to either group.
        ReadConsistency level = consistency.Kind == ReadConsistencyKind.AtLeast ? ReadConsistency.Local : consistency;
        SqliteDatabase own = (_attached ?? throw Starting).Own;
        SqlAnswer answer = (await own.QueryAsync(OwnTables, level, timeout, cancellationToken)).Answer;
        return answer.Results is [SqlRows rows]
            ? rows.Count > 0
            : throw new QueryFailedException(new InvalidOperationException(answer.FirstFailure?.Message));
    }

    /// <summary>Whether SQL may be written to the node's own database.</summary>
    /// <exception cref="RejectedException">The result is unknown, for example because there is no quorum.</exception>
    internal async ValueTask<bool> AcceptsWritesAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            return await HasOwnTablesAsync(ReadConsistency.Local, timeout, cancellationToken)
                || await HasOwnTablesAsync(ReadConsistency.Linearizable, timeout, cancellationToken);
        }
        catch (ReadFailedException exception)
        {
            throw new RejectedException(exception.Reason, exception.Message);
        }
    }

    /// <summary>Returns the group whose log indexes apply to a read, or null for the node's own database.</summary>
    internal async ValueTask<GraftGroup?> FindGroupAsync(
        string? name,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        // This wait also brings the accounts up to date, whose permissions apply to the query.
        await HasOwnTablesAsync(consistency, timeout, cancellationToken) && name is null
            ? null
            : application.Group ?? throw Starting;

    /// <summary>Waits until the database of a read has the requested consistency.</summary>
    /// <param name="name">The database that the request names, or null for the default.</param>
    /// <param name="user">The account whose permissions apply, or null for a caller that may read everything.</param>
    /// <param name="sql">The statements, in any encoding that contains their text as UTF-8.</param>
    /// <param name="consistency">The read consistency.</param>
    /// <param name="timeout">The timeout of each wait, or zero for the default.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>Null if the node's own database must serve the read.</returns>
    /// <exception cref="RequestRefusedException">
    /// There is no such database, or no default, or the user may not read the database.
    /// </exception>
    internal async ValueTask<(QueryService Queries, QueryContext Context, ReadConsistencyKind Level)?> RouteAsync(
        string? name,
        string? user,
        ReadOnlyMemory<byte> sql,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        // Health checks send queries such as SELECT 1, which must work before the application has a database.
        if (name is null && application.Group is null && !MayReadTables(sql.Span))
        {
            return null;
        }

        if (await FindGroupAsync(name, consistency, timeout, cancellationToken) is not { } group)
        {
            return null;
        }

        // A permission for one of the node's own tables must not open the application's table of the same name.
        Attached attached = _attached!;
        if (
            name is not null
            && !attached.Own.Machine.Queries.MayReadAll(user)
            && await HasOwnTablesAsync(ReadConsistency.Local, timeout, cancellationToken)
        )
        {
            throw new RequestRefusedException(
                StatusCodes.Status403Forbidden,
                $"{user} lacks the permission read, which the application's databases require while the node's own "
                    + "database has tables"
            );
        }

        QueryResult fresh = await group.WaitAsync(consistency, timeout, cancellationToken);
        return name is null && !MayReadTables(sql.Span)
            ? (attached.Own.Machine.Queries, new QueryContext(fresh.Applied) { IgnoresSnapshot = true }, fresh.Level)
            : (attached.Databases[application.Choose(name)], new QueryContext(fresh.Applied), fresh.Level);
    }

    public async ValueTask<QueryResult?> TryReadAsync(
        GroupId group,
        ReadOnlyMemory<byte> query,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return group == GraftNode.DefaultGroup
                ? await TryReadAsync(query, consistency, timeout, cancellationToken)
                : null;
        }
        catch (Exception exception) when (exception is SqliteException or SqlFormatException)
        {
            throw new QueryFailedException(exception);
        }
    }

    public async ValueTask CheckWriteAsync(
        GroupId group,
        ReadOnlyMemory<byte> command,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (
            group == GraftNode.DefaultGroup
            && !SqlWire.IsForAdministrators(command.Span)
            && command.Span is not [SqlFormat.Version, (byte)SqlCommandKind.Agree, ..]
            && !await AcceptsWritesAsync(timeout, cancellationToken)
        )
        {
            throw new RejectedException(RejectReason.Malformed, WritesRefused);
        }
    }

    // Errs on the side of true. A table can be read only through FROM or IN, and described only by a pragma. Other
    // statements that mention tables are writes, which fail on any database.
    private static bool MayReadTables(ReadOnlySpan<byte> sql)
    {
        string text = Encoding.Latin1.GetString(sql);
        return Array.Exists(["from", "in", "pragma", "update", "table"], word =>
            text.Contains(word, StringComparison.OrdinalIgnoreCase)
        );
    }

    private async ValueTask<QueryResult?> TryReadAsync(
        ReadOnlyMemory<byte> encoded,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        encoded = SqlQueryCodec.ReadFrom(encoded, out QueryPrincipal asker);
        ReadOnlyMemory<byte> inner = SqlQueryCodec.ReadAs(encoded, out string? user);
        RemoteCall? call = SqlQueryCodec.IsForTransaction(inner.Span) ? RemoteCall.Read(inner[2..]) : null;
        if (call?.Kind == RemoteCallKind.Begin && !await AcceptsWritesAsync(timeout, cancellationToken))
        {
            throw new RejectedException(RejectReason.Malformed, WritesRefused);
        }

        // The later parts of a large result are fetched by their ID, whichever database they come from.
        bool isPaged = call?.Kind == RemoteCallKind.Read;
        if (!isPaged && !SqlQueryCodec.IsOfStatements(inner.Span))
        {
            return null;
        }

        ReaderQuery query = SqlQueryCodec.ForReader(isPaged ? call!.Value.Body : encoded, asker, out string? name);
        (QueryService Queries, QueryContext Context, ReadConsistencyKind Level)? route;
        try
        {
            route = await RouteAsync(name, user, query.Items, consistency, timeout, cancellationToken);
        }
        catch (RequestRefusedException refused)
        {
            throw new RejectedException(
                refused.Status == StatusCodes.Status403Forbidden ? RejectReason.Unauthorized : RejectReason.Malformed,
                refused.Message
            );
        }

        if (route is not var (queries, context, level))
        {
            return null;
        }

        ReadOnlyMemory<byte> answer = isPaged
            ? await _attached!.Own.Machine.Remote.ReadAsync(queries, query, user, context, cancellationToken)
            : await queries.RunAsync(query, context, cancellationToken);
        return new QueryResult(context.Applied, level, answer);
    }

    private sealed record Attached(SqliteDatabase Own, ExternalDatabases Databases);
}
