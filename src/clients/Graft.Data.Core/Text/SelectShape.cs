using System.Text;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>The select list and the tables of a simple <c>SELECT</c> that SQLite has accepted.</summary>
/// <remarks>
/// A response names each column's table, but not the column behind an alias. Nor does SQLite report whether a join, a
/// view or a compound query repeats the table's rows or adds NULLs.
/// </remarks>
internal sealed class SelectShape
{
    // No name contains this character.
    private const string Star = "\0";

    private static readonly string[] Aggregates = ["AVG", "COUNT", "MAX", "MIN", "STRING_AGG", "SUM", "TOTAL"];

    private readonly List<string?> _items = [];
    private readonly List<string> _tables = [];
    private bool _mayAggregate;

    /// <summary>The names in the <c>FROM</c> clause, which may also be views or functions.</summary>
    internal IReadOnlyList<string> Tables => _tables;

    /// <summary>Whether each result row is a different row of the only table.</summary>
    internal bool PreservesRows => _tables.Count == 1 && !_mayAggregate;

    /// <summary>Returns null for other statements, and for compound queries and those that read subqueries.</summary>
    internal static SelectShape? Parse(string sql)
    {
        var tokens = new SqlCursor(Encoding.UTF8.GetBytes(sql));
        if (!tokens.NextStatement() || !tokens.Skip("SELECT"u8))
        {
            return null;
        }

        _ = tokens.Skip("DISTINCT"u8) || tokens.Skip("ALL"u8);
        var shape = new SelectShape();
        do
        {
            shape.ReadItem(ref tokens);
        } while (tokens.Skip(","u8));

        return shape.ReadTables(ref tokens) ? shape : null;
    }

    /// <summary>Returns the name by which the query refers to a column of a table, or null if it is unknown.</summary>
    internal string? SourceOf(IReadOnlyList<SqlColumn> columns, int ordinal)
    {
        (int first, int last) = (_items.IndexOf(Star), _items.LastIndexOf(Star));
        int fromEnd = _items.Count - (columns.Count - ordinal);
        return first < 0 || ordinal < first ? _items.ElementAtOrDefault(ordinal)
            : fromEnd > last ? _items[fromEnd]
            : _items[first..last].TrueForAll(static item => item == Star) ? columns[ordinal].Name
            : null;
    }

    // Reads [[schema.]table.]name, and returns the last part.
    private static string? ReadName(ref SqlCursor tokens)
    {
        string? name;
        do
        {
            name =
                tokens.Is("*"u8) ? Star
                : tokens.IsName ? tokens.Name
                : null;
        } while (name is not null && tokens.Next() && tokens.Skip("."u8));

        return name;
    }

    private static string KeywordOf(in SqlCursor tokens) =>
        tokens.Kind == SqlTokenKind.Word ? tokens.Name.ToUpperInvariant() : "";

    // SQLite reports a table only for a column reference, or for an item in parentheses. So the leading name is enough.
    private void ReadItem(ref SqlCursor tokens)
    {
        SqlCursor start = tokens;
        _items.Add(ReadName(ref start));
        string previous = "";
        while (
            tokens.Kind != SqlTokenKind.Semicolon
            && !IsCompound(tokens)
            && !(tokens.Depth == 0 && (tokens.Is(","u8) || (tokens.Is("FROM"u8) && previous != "DISTINCT")))
        )
        {
            _mayAggregate |=
                tokens.Kind == SqlTokenKind.Open
                && (
                    Aggregates.Contains(previous, StringComparer.Ordinal)
                    || previous.Contains("GROUP_", StringComparison.Ordinal)
                );
            previous = KeywordOf(tokens);
            tokens.Next();
        }
    }

    private static bool IsCompound(in SqlCursor tokens) =>
        tokens.Depth == 0 && KeywordOf(tokens) is "UNION" or "INTERSECT" or "EXCEPT";

    private bool ReadTables(ref SqlCursor tokens)
    {
        bool isInFrom = true;
        while (tokens.Kind != SqlTokenKind.Semicolon && !IsCompound(tokens))
        {
            isInFrom &= tokens.Depth > 0 || KeywordOf(tokens) is not ("WHERE" or "GROUP" or "ORDER" or "LIMIT");
            bool precedesTable =
                isInFrom && tokens.Depth == 0 && (_tables.Count == 0 || tokens.Is(","u8) || tokens.Is("JOIN"u8));
            tokens.Next();
            if (precedesTable)
            {
                if (ReadName(ref tokens) is not { } table)
                {
                    return false;
                }

                _tables.Add(table);
            }
        }

        return !IsCompound(tokens);
    }
}
