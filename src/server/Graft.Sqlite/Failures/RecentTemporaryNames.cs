namespace Graft.Sqlite;

/// <summary>
/// The names of the temporary tables and views that this node has recently seen being created, so that an error about
/// a missing one can explain their lifetime. Thread-safe.
/// </summary>
/// <remarks>The names differ between nodes, so they must not affect a digest or the effects of a command.</remarks>
internal sealed class RecentTemporaryNames
{
    private const int NamesMax = 256;
    private const int PrefixBytes = 256;

    private readonly Lock _gate = new();
    private readonly List<string> _names = [];

    /// <summary>Records the names that SQL text, or an encoded command, creates in the temporary schema.</summary>
    internal void Scan(ReadOnlySpan<byte> sql)
    {
        // A command isn't SQL as a whole, so tokenize only the start of each statement.
        for (int at = 0; sql[at..].IndexOfAny("cC"u8) is >= 0 and var next; at++)
        {
            at += next;
            if (OwnNames.BeginsWith(sql[at..], "CREATE"u8))
            {
                Add(TemporaryStatements.CreatedName(sql.Slice(at, Math.Min(sql.Length - at, PrefixBytes))));
            }
        }
    }

    /// <summary>Adds the lifetime to an error about a missing temporary table; null for any other error.</summary>
    internal string? Explain(string error)
    {
        if (SqliteMessages.MissingTable(error) is not { } table)
        {
            return null;
        }

        string name = NameText.Fold(table);
        lock (_gate)
        {
            return name.StartsWith("temp.", StringComparison.Ordinal) || _names.Contains(name)
                ? SqlErrors.ExpiredTemporaryTable(error)
                : null;
        }
    }

    private void Add(string? name)
    {
        if (name is null)
        {
            return;
        }

        lock (_gate)
        {
            _names.Remove(name);
            _names.Add(name);
            _names.RemoveRange(0, Math.Max(0, _names.Count - NamesMax));
        }
    }
}
