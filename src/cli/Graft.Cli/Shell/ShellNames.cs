namespace Graft.Cli;

/// <summary>The tables and views of a database, with their columns.</summary>
internal sealed record ShellNames(IReadOnlyDictionary<string, string[]> Tables)
{
    internal static readonly ShellNames None = new(new Dictionary<string, string[]>(StringComparer.Ordinal));

    /// <summary>
    /// Returns the columns of the tables that a statement mentions, or of all tables if no table is mentioned yet.
    /// </summary>
    internal IEnumerable<string> ColumnsFor(string statement)
    {
        KeyValuePair<string, string[]>[] named =
        [
            .. Tables.Where(table => SqlScript.Words(statement).Contains(table.Key, StringComparer.OrdinalIgnoreCase)),
        ];
        return (named.Length > 0 ? named : [.. Tables]).SelectMany(static table => table.Value);
    }
}
