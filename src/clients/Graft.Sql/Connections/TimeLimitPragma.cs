using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Handles <c>PRAGMA write_time_limit</c>, with which clients that can only send SQL set
/// <see cref="SqlRequest.TimeLimit"/> for their connection.
/// </summary>
internal static class TimeLimitPragma
{
    private const string Name = "write_time_limit";

    /// <summary>Applies such pragmas, and replaces each with a query that returns the setting.</summary>
    /// <returns>The error for an invalid value, or null.</returns>
    internal static SqlFailure? Apply(ConnectionMemory memory, ref IReadOnlyList<ConnectionStatement> statements)
    {
        ConnectionStatement[]? replaced = null;
        for (int i = 0; i < statements.Count; i++)
        {
            if (statements[i] is not { Info: { Kind: StatementKind.Pragma, Name: Name } } pragma)
            {
                continue;
            }

            if ((pragma.Info.HasArgument ? Parse(pragma.Statement.Sql) : memory.TimeLimit) is not { } limit)
            {
                return new SqlFailure(
                    0,
                    ResultCode.Error,
                    $"PRAGMA {Name} requires a number of seconds from 0 to {(int)WriteAllowance.TimeMax.TotalSeconds}"
                );
            }

            memory.TimeLimit = limit;
            replaced ??= [.. statements];
            replaced[i] = pragma with { Statement = new SqlStatement($"SELECT {(int)limit.TotalSeconds} AS {Name}") };
        }

        statements = replaced ?? statements;
        return null;
    }

    private static TimeSpan? Parse(string sql)
    {
        var tokens = new SqlCursor(Encoding.UTF8.GetBytes(sql));
        tokens.NextStatement();
        while (!tokens.Skip("="u8) && !tokens.Skip("("u8) && tokens.Next()) { }

        bool isNumber = int.TryParse(tokens.Text, NumberStyles.None, CultureInfo.InvariantCulture, out int seconds);
        tokens.Next();
        tokens.Skip(")"u8);
        return isNumber && tokens.Kind == SqlTokenKind.Semicolon && seconds <= WriteAllowance.TimeMax.TotalSeconds
            ? TimeSpan.FromSeconds(seconds)
            : null;
    }
}
