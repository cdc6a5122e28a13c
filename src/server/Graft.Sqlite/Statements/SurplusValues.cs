using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Finds the items of a request that have more positional values than their SQL has parameters, without running them.
/// </summary>
/// <remarks>
/// The parameters are counted in the text, because a statement can't be prepared until the earlier statements of its
/// item have run. Named values don't count, because they may be meant for another item.
/// </remarks>
internal struct SurplusValues
{
    // A repeated text takes no space in a command, and is therefore scanned only once.
    private ReadOnlyMemory<byte> _sql;
    private long _parameters;

    /// <summary>Counts the positional values that all statements of a text consume together.</summary>
    /// <remarks>The numbering is that of <c>sqlite3ExprAssignVarNumber</c> in expr.c.</remarks>
    internal static long CountParameters(ReadOnlySpan<byte> sql)
    {
        (long total, long highest) = (0, 0);
        HashSet<string> names = new(StringComparer.Ordinal);
        var tokens = new SqlCursor(sql);
        while (tokens.Next())
        {
            if (tokens.Kind == SqlTokenKind.Semicolon)
            {
                (total, highest) = (total + highest - names.Count, 0);
                names = names.Count == 0 ? names : new(StringComparer.Ordinal);
            }
            else if (tokens.Kind == SqlTokenKind.Parameter && tokens.Text is [(byte)'?', .. var digits])
            {
                highest = int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
                    ? Math.Max(highest, number)
                    : highest + 1;
            }
            else if (tokens.Kind == SqlTokenKind.Parameter && names.Add(Encoding.Latin1.GetString(tokens.Text)))
            {
                highest++;
            }
        }

        return total + highest - names.Count;
    }

    /// <summary>Returns whether the current item has surplus values.</summary>
    /// <param name="items">A reader that is positioned before the item's first parameter.</param>
    internal bool AreIn(SqlItemReader items)
    {
        if (items.ParameterCount <= _parameters && items.Sql.Equals(_sql))
        {
            return false;
        }

        int values = 0;
        while (items.ReadParameter(out ReadOnlyMemory<byte> name, out _))
        {
            values += name.IsEmpty ? 1 : 0;
        }

        if (values > 0 && !items.Sql.Equals(_sql))
        {
            (_sql, _parameters) = (items.Sql, CountParameters(items.Sql.Span));
        }

        return values > _parameters;
    }
}
