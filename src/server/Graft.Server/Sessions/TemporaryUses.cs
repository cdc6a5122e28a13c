using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Finds the point in a script from which an unused temporary copy or trigger will stay unused.</summary>
internal static class TemporaryUses
{
    // Bounds the work for each statement.
    private const int NamesMax = 256;

    private static readonly string[] Changes = ["insert", "replace", "update", "delete"];

    /// <summary>Returns the index of the last statement that may use a temporary object, or 0.</summary>
    internal static int FindLast(IEnumerable<ReadOnlyMemory<byte>> statements)
    {
        var names = new List<string>();
        int last = 0;
        bool hasTrigger = false;
        foreach ((int at, ReadOnlyMemory<byte> sql) in statements.Index())
        {
            if (TemporaryStatements.CreatedName(sql.Span) is { } name)
            {
                names.Add(name);
                hasTrigger |= new SqlWords(sql.Span).Has("trigger");
                last = at;
            }
            else if (
                names.Count > NamesMax
                || (names.Count > 0 && names.Exists(new SqlWords(sql.Span).Has))
                || (hasTrigger && Array.Exists(Changes, new SqlWords(sql.Span).Has))
            )
            {
                last = at;
            }
        }

        return last;
    }
}
