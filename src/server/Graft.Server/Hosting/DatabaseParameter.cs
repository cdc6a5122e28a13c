namespace Graft.Server;

/// <summary>
/// Under <c>graft run</c>, where the <c>database</c> parameter names an application's file, rejects that parameter if
/// the file is unknown, or the request would reach another one.
/// </summary>
/// <param name="database">The database of requests without the parameter.</param>
/// <param name="application">The data of the application.</param>
internal sealed class DatabaseParameter(ISqlDatabase database, IApplicationData application)
{
    /// <summary>Rejects the request unless the route can serve the named database.</summary>
    /// <param name="exchange">The request, whose caller isn't authenticated yet.</param>
    /// <param name="selects">The databases that the route can serve.</param>
    /// <param name="requiresLogin">Whether only authenticated callers may learn which databases exist.</param>
    internal async ValueTask ValidateAsync(RequestContext exchange, DatabaseSelection selects, bool requiresLogin)
    {
        if (exchange.Parameters.Find("database") is not { } name)
        {
            return;
        }

        if (exchange.Parameters.Databases.FirstOrDefault(each => each != name) is { } other)
        {
            throw DatabaseSelector.Conflict(name, other);
        }

        // An open transaction always belongs to the node's own database.
        bool isOwn = name == OwnDatabase.Name;
        if (!isOwn && TransactionApi.IsWithin(exchange))
        {
            throw new RequestRefusedException(ApplicationRouter.WritesRefused) { IsReadOnly = true };
        }

        bool isServed = selects switch
        {
            DatabaseSelection.None => isOwn || Find(name) is not null,
            DatabaseSelection.Own => isOwn,
            DatabaseSelection.Default => await database.FindOtherGroupAsync(exchange.Timeout, exchange.Aborted) is null
                ? isOwn
                : Find(name) is { } path && path == Find(null),
            _ => true,
        };
        if (!isServed)
        {
            var refusal = new RequestRefusedException(
                $"database '{name}' doesn't exist, or this endpoint can't select it; omit the database parameter, or "
                    + "read that database with /db/query or /db/backup"
            );
            exchange.PendingRefusal = requiresLogin ? refusal : throw refusal;
        }
    }

    private string? Find(string? name)
    {
        try
        {
            return application is { Group: not null } ? application.Choose(name) : null;
        }
        catch (RequestRefusedException)
        {
            // The message lists the databases, which only an authenticated caller may see.
            return null;
        }
    }
}
