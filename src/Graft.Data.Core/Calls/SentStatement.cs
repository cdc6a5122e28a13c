using System.Globalization;
using System.Text;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>A statement as sent to the cluster.</summary>
/// <param name="Bound">The original statement.</param>
/// <param name="Replaced">
/// The function calls that only the client can evaluate, and the SQL text substituted for them.
/// </param>
internal sealed record SentStatement(BoundStatement Bound, IReadOnlyList<(string Call, string Value)> Replaced)
{
    // A recognizable prefix for substituted numbers. SQLite accepts leading zeros and names an unaliased column after
    // its expression, so the prefix lets us restore the original column name.
    private const string Mark = "00000000000000000000000";

    /// <summary>The statement to send.</summary>
    internal SqlStatement Statement { get; private init; } = Make(Bound.Text.Sql, Bound);

    /// <summary>
    /// Replaces calls that depend on connection state with their values. On the node, each request runs on a connection
    /// that has no state from earlier requests.
    /// </summary>
    /// <param name="bound">The statement.</param>
    /// <param name="valueOf">
    /// Returns the SQL text for a call's value, or null if the node can evaluate the call.
    /// </param>
    internal static SentStatement WithValues(BoundStatement bound, Func<SessionValue, string?> valueOf)
    {
        var replaced = new List<(string, string)>();
        var sql = new StringBuilder();
        string text = bound.Text.Sql;
        int at = 0;
        foreach (SessionCall call in bound.Text.SessionCalls)
        {
            if (valueOf(call.Value) is not { } written)
            {
                continue;
            }

            replaced.Add((text[call.Start..call.End], written));
            sql.Append(text, at, call.Start - at).Append(written);
            at = call.End;
        }

        sql.Append(text, at, text.Length - at);
        return new SentStatement(bound, replaced) { Statement = Make(sql.ToString(), bound) };
    }

    /// <summary>Formats a number with a prefix that is recognizable in a column name.</summary>
    internal static string Write(long value)
    {
        string written = string.Create(CultureInfo.InvariantCulture, $"{Mark}{Math.Abs(value)}");
        return value < 0 ? $"(-{written})" : written;
    }

    private static SqlStatement Make(string sql, BoundStatement bound) =>
        new(sql, bound.Values) { ExpectedRowCount = bound.ExpectedRowCount };

    /// <summary>Returns the name that SQLite would give the column in the original statement.</summary>
    internal string NameOf(SqlColumn column)
    {
        string name = column.Name;
        foreach ((string call, string value) in Replaced)
        {
            name = name.Replace(value, call, StringComparison.Ordinal);
        }

        return name;
    }
}
