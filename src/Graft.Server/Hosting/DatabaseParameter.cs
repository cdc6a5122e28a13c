namespace Graft.Server;

/// <summary>Rejects the <c>database</c> parameter wherever a request would reach some other database.</summary>
internal static class DatabaseParameter
{
    /// <summary>Throws if the request names a database, unless its handler resolves the name.</summary>
    /// <param name="exchange">The request.</param>
    /// <param name="route">The request's route, or null if there is none, as for a WebSocket.</param>
    /// <param name="hasApplication">Whether the node belongs to <c>graft run</c>.</param>
    internal static void Validate(RequestContext exchange, Route? route, bool hasApplication)
    {
        if (
            exchange.Parameters.Find("database") is not { } name
            || (name == OwnDatabase.Name && route is { Selects: DatabaseSelection.ApplicationOrOwn })
        )
        {
            return;
        }

        if (!hasApplication)
        {
            throw new RequestRefusedException(
                $"database '{name}' not found: this cluster has one database, and only the databases of a graft run "
                    + "application have names; omit the database parameter"
            );
        }

        if (route is null or { Selects: DatabaseSelection.None })
        {
            throw new RequestRefusedException(
                $"this endpoint can't select the database '{name}'; omit the database parameter, or read that "
                    + "database with /db/query or /db/backup"
            );
        }

        // An open transaction always belongs to the node's own database.
        if (TransactionApi.IsWithin(exchange))
        {
            throw new RequestRefusedException(ApplicationRouter.WritesRefused) { IsReadOnly = true };
        }
    }
}
