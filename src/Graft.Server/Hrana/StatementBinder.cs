using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Binds a statement's arguments to its parameters according to Hrana's rules.</summary>
internal static class StatementBinder
{
    private const string Invalid = "ARGS_INVALID";

    /// <summary>Creates the statement that the database runs.</summary>
    /// <param name="statement">The Hrana statement, with its SQL text resolved.</param>
    /// <param name="scan">The result of scanning the SQL text.</param>
    /// <exception cref="HranaException">
    /// The text isn't exactly one statement, or there are too few or too many arguments.
    /// </exception>
    internal static SqlStatement Bind(HranaStatement statement, out StatementScan scan)
    {
        ReadOnlyMemory<byte> sql = statement.Text.Sql.GetValueOrDefault();
        scan = StatementScan.Of(sql.Span);
        if (scan.Count != 1)
        {
            throw scan.Count == 0
                ? new HranaException("SQL_NO_STATEMENT", "the text has no statement")
                : new HranaException(
                    "SQL_MANY_STATEMENTS",
                    "the text has several statements; send each by itself, or a sequence"
                );
        }

        return SqlStatement.FromUtf8(
            sql,
            scan.ParameterCount + statement.Positional.Count + statement.Named.Count > 0 ? Bind(statement, scan) : null
        );
    }

    // The database binds named values by name, and the others in parameter number order.
    private static SqlParameter[] Bind(HranaStatement statement, StatementScan scan)
    {
        if (statement.Positional.Count > scan.ParameterCount)
        {
            throw new HranaException(
                Invalid,
                $"there are {statement.Positional.Count} arguments, and the statement has {scan.ParameterCount} "
                    + "parameters"
            );
        }

        var named = new Dictionary<int, SqlValue>();
        foreach ((string name, SqlValue value) in statement.Named)
        {
            FindNamed(scan, name, value, named);
        }

        // A short text can name parameter ?32766. With too few arguments, one of the first parameters is missing.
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
                        : throw new HranaException(Invalid, $"parameter {name ?? $"{number}"} has no argument");
            }

            // The database identifies parameters by name without the prefix character.
            if (name is not null && !seen.TryAdd(name[1..], value) && seen[name[1..]] != value)
            {
                throw new HranaException(Invalid, $"two parameters are called {name[1..]}, and have different values");
            }

            bound[number - 1] = new SqlParameter(name?[1..], value);
        }

        return bound;
    }

    private static void FindNamed(StatementScan scan, string name, SqlValue value, Dictionary<int, SqlValue> named)
    {
        if (scan.Names.TryGetValue(name, out int exact))
        {
            named[exact] = value;
            return;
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

        if (!isFound)
        {
            throw new HranaException(Invalid, $"the statement has no parameter called {name}");
        }
    }
}
