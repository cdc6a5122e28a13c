namespace Graft.Sqlite;

/// <summary>A database couldn't be created or dropped.</summary>
internal sealed class DatabaseException(DatabaseError error, string message) : Exception(message)
{
    internal DatabaseError Error { get; } = error;

    internal static DatabaseException NotFound(string name) =>
        new(
            DatabaseError.NotFound,
            $"The database '{name}' doesn't exist. To list the databases, run: graft database list"
        );

    internal static DatabaseException NoSql() =>
        new(
            DatabaseError.Unsupported,
            "This cluster has no SQL databases, because it runs another state machine. Use a cluster without --fsm."
        );
}
