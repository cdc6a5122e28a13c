namespace Graft.Sqlite;

/// <summary>The names of the kinds of row changes in JSON and in the CLI's output.</summary>
internal static class RowChangeNames
{
    internal static string Of(RowChangeKind kind) =>
        kind switch
        {
            RowChangeKind.Insert => "insert",
            RowChangeKind.Update => "update",
            RowChangeKind.Delete => "delete",
            RowChangeKind.Row => "row",
            RowChangeKind.Schema => "schema",
            RowChangeKind.Reset => "reset",
            RowChangeKind.Commit => "commit",
            _ => throw new ArgumentOutOfRangeException(nameof(kind), kind, "Unknown kind of row change."),
        };
}
