using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Binds a statement's arguments to its parameters according to Hrana's rules.</summary>
internal static class StatementBinder
{
    /// <summary>The code for arguments that don't match the parameters.</summary>
    internal const string Invalid = "ARGS_INVALID";

    /// <summary>The code for a text with several statements.</summary>
    internal const string Several = "SQL_MANY_STATEMENTS";

    /// <exception cref="HranaException">The text isn't exactly one statement.</exception>
    internal static void RequireOne(StatementScan scan)
    {
        if (scan.Count != 1)
        {
            throw scan.Count == 0
                ? new HranaException("SQL_NO_STATEMENT", "the SQL text contains no statement")
                : new HranaException(
                    Several,
                    "the SQL text contains more than one statement; send the statements separately, or use a "
                        + "sequence request"
                );
        }
    }

    /// <summary>Creates the statement that the database runs.</summary>
    /// <param name="statement">The Hrana statement, with its SQL text resolved.</param>
    /// <param name="scan">The result of scanning the SQL text.</param>
    /// <exception cref="HranaException">
    /// The text isn't exactly one statement, or the arguments don't match the statement's parameters.
    /// </exception>
    internal static SqlStatement Bind(HranaStatement statement, out StatementScan scan)
    {
        ReadOnlyMemory<byte> sql = statement.Text.Sql.GetValueOrDefault();
        scan = StatementScan.Of(sql.Span);
        return SqlStatement.FromUtf8(sql, Bind(statement, scan));
    }

    /// <summary>Returns the parameters for a SQL text that has already been scanned.</summary>
    /// <remarks>The database binds named values by name, and the others in parameter number order.</remarks>
    /// <exception cref="HranaException">The text isn't one statement, or the arguments don't match it.</exception>
    internal static SqlParameter[] Bind(HranaStatement statement, StatementScan scan)
    {
        RequireOne(scan);
        if (scan.ParameterCount + statement.Positional.Count + statement.Named.Count == 0)
        {
            return [];
        }

        if (statement.Positional.Count > scan.ParameterCount)
        {
            throw new HranaException(
                Invalid,
                $"too many arguments: got {statement.Positional.Count}, but the statement has "
                    + $"{scan.ParameterCount} parameters"
            );
        }

        var named = new Dictionary<int, SqlValue>();
        foreach ((string name, SqlValue value) in statement.Named)
        {
            if (!TryFindNamed(scan, name, value, named) && !statement.AllowsUnusedNames)
            {
                throw new HranaException(Invalid, $"the statement has no parameter named {name}");
            }
        }

        // Limit the allocation, because a short SQL text can refer to parameter ?32766. If there are too few arguments,
        // one of the first (arguments + 1) parameters must be unbound, so checking those is enough.
        int count = Math.Min(scan.ParameterCount, statement.Positional.Count + named.Count + 1);
        string?[] names = new string?[count];
        foreach ((string name, int number) in scan.Names)
        {
            if (number <= count)
            {
                names[number - 1] = name;
            }
        }

        var bound = new SqlParameter[count];
        var seen = new Dictionary<string, SqlValue>(StringComparer.Ordinal);
        for (int number = 1; number <= bound.Length; number++)
        {
            string? name = names[number - 1];
            if (!named.TryGetValue(number, out SqlValue value))
            {
                value =
                    number <= statement.Positional.Count
                        ? statement.Positional[number - 1]
                        : throw new HranaException(Invalid, $"missing argument for parameter {name ?? $"{number}"}");
            }

            // The database identifies parameters by name without the prefix character.
            if (name is not null && !seen.TryAdd(name[1..], value) && seen[name[1..]] != value)
            {
                throw new HranaException(
                    Invalid,
                    "parameters that differ only in their prefix (:, @ or $) must have the same value, but those "
                        + $"named {name[1..]} don't"
                );
            }

            bound[number - 1] = new SqlParameter(name?[1..], value);
        }

        return bound;
    }

    private static bool TryFindNamed(StatementScan scan, string name, SqlValue value, Dictionary<int, SqlValue> named)
    {
        if (scan.Names.TryGetValue(name, out int exact))
        {
            named[exact] = value;
            return true;
        }

        bool isFound = false;
        foreach (char sigil in ":@$")
        {
            if (scan.Names.TryGetValue($"{sigil}{name}", out int number))
            {
                // An argument named with its prefix takes precedence.
                named.TryAdd(number, value);
                isFound = true;
            }
        }

        return isFound;
    }
}
