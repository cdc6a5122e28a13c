namespace Graft.Sqlite;

/// <summary>SQLite's own error messages, for the cases in which Graft detects the error instead of SQLite.</summary>
internal static class SqliteMessages
{
    internal const string ForeignKey = "FOREIGN KEY constraint failed";
    internal const string TooBig = "string or blob too big";
    internal const string NestedTransaction = "cannot start a transaction within a transaction";
    internal const string CommitWithoutTransaction = "cannot commit - no transaction is active";
    internal const string RollbackWithoutTransaction = "cannot rollback - no transaction is active";

    private const string NoSuchTablePrefix = "no such table: ";

    internal static string NoSuchTable(string? schema, string table) =>
        NoSuchTablePrefix + (schema is null ? table : $"{schema}.{table}");

    internal static string NoSuchColumn(string column) => $"no such column: \"{column}\"";

    internal static string SyntaxError(string token) => $"near \"{token}\": syntax error";

    /// <summary>Returns the table that an error reports as missing; null for any other error.</summary>
    internal static string? MissingTable(string message) =>
        message.StartsWith(NoSuchTablePrefix, StringComparison.Ordinal) ? message[NoSuchTablePrefix.Length..] : null;

    /// <summary>Returns the name in an error about an unknown function or table; null for any other error.</summary>
    internal static string? UnknownName(string message) =>
        message.Split(": ", 2) is ["no such function" or "no such table", var name] ? name.Split('.')[^1] : null;

    /// <summary>Returns the function that a statement or a column's default lacks; null for any other error.</summary>
    internal static string? UnknownFunctionOf(string message) =>
        message.Split(": ", 2) is ["no such function" or "unknown function", var name] ? name.TrimEnd('(', ')') : null;

    /// <summary>Whether a text quotes an error about a name that an extension could provide.</summary>
    internal static bool MentionsUnknownName(string? text) =>
        Array.Exists(["no such function: ", "unknown function: ", "no such module: ", NoSuchTablePrefix], error =>
            text?.Contains(error, StringComparison.Ordinal) == true
        );

    /// <summary>
    /// Removes a nondeterministic name from a <c>VACUUM</c> error. SQLite gives the new database a random name
    /// (sqlite3RunVacuum in vacuum.c), which qualifies the table name in the message.
    /// </summary>
    internal static string WithoutVacuumSchema(string message)
    {
        const string Prefix = "vacuum_";
        const int RandomDigits = 16;
        int at = message.IndexOf(Prefix, StringComparison.Ordinal);
        int end = at + Prefix.Length + RandomDigits;
        return at >= 0 && end < message.Length && message[end] == '.' ? message[..at] + message[(end + 1)..] : message;
    }
}
