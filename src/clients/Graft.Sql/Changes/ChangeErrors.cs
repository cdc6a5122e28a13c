namespace Graft.Sqlite;

/// <summary>The errors of the stream of row changes.</summary>
internal static class ChangeErrors
{
    internal const string NeedsEffects =
        "row changes require effects replication; switch with 'graft configuration set replication=effects'";

    private const string StartOver =
        "start over with a copy of the rows and no position ('graft changes --rows', or the option IncludeRows)";

    internal static ChangeStreamException Unconverted(string reason) =>
        Of(ChangeStreamError.StatementReplication, reason);

    internal static ChangeStreamException Disabled(string? database = null) =>
        Of(
            ChangeStreamError.Disabled,
            "row changes are off; turn them on with "
                + $"'graft configuration set changes=on{DatabaseNames.FlagOf(database)}'"
        );

    internal static ChangeStreamException CopyLost =>
        Of(
            ChangeStreamError.CopyLost,
            "the node abandoned the copy of the rows, because the subscriber read too slowly or the node restarted; "
                + "subscribe again"
        );

    internal static ChangeStreamException PermissionsChanged =>
        Of(
            ChangeStreamError.Forbidden,
            "the user's permissions changed while a transaction was being sent; discard that transaction, and "
                + "subscribe again from the last commit"
        );

    internal static ChangeStreamException TooManyCopies(int limit) =>
        Of(ChangeStreamError.TooManyCopies, $"the node is already sending {limit} copies of rows; try again later");

    internal static ChangeStreamException TooManyCopiesOf(string user, int limit) =>
        Of(
            ChangeStreamError.TooManyCopies,
            $"the node is already sending {limit} copies of rows to {user}; try again later"
        );

    internal static ChangeStreamException CopiesLost(int count) =>
        Of(
            ChangeStreamError.CopyLost,
            $"the copy of the rows was abandoned {count} times in a row, because the subscriber took more than 30 "
                + "seconds for a page, or too long for the rate of writes; read the rows faster, for example by "
                + "storing them before processing them"
        );

    internal static ChangeStreamException Expired(long position, long oldest) =>
        new(
            ChangeStreamError.PositionExpired,
            $"the changes after position {position} are no longer retained (the oldest position is "
                + $"{oldest}); {StartOver}",
            oldest
        );

    /// <summary>The error for a number that is too small to be a position.</summary>
    internal static ChangeStreamException NotAPosition(long number, long oldest) =>
        new(
            ChangeStreamError.PositionUnknown,
            $"{number} isn't a position in the stream of row changes, whose positions are not log indexes; use the "
                + "position of a commit, or 0 for the oldest retained change",
            oldest
        );

    internal static ChangeStreamException Unknown(long position, long oldest) =>
        new(
            ChangeStreamError.PositionUnknown,
            $"position {position} isn't in this database's history: it comes from another cluster, or was lost in a "
                + $"recovery; {StartOver}",
            oldest
        );

    internal static ChangeStreamException InsideTransaction(long position, long oldest) =>
        new(
            ChangeStreamError.PositionUnknown,
            $"position {position} lies inside a transaction; use the position of a commit",
            oldest
        );

    internal static ChangeStreamException Forbidden(string user, string? table) =>
        Of(ChangeStreamError.Forbidden, $"{user} lacks the permission {(table is null ? "read" : $"read:{table}")}");

    internal static ChangeStreamException NoSuchTable(string table) =>
        Of(ChangeStreamError.NoSuchTable, $"no such table: {table} (views and virtual tables have no row changes)");

    private static ChangeStreamException Of(ChangeStreamError error, string message) => new(error, message, 0);
}
