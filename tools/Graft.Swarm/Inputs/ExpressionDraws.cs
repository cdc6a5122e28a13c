using Graft.Consensus;

namespace Graft.Swarm;

/// <summary>
/// Generates random expressions that cover every function of the SQLite library and every form in SQLite's grammar.
/// </summary>
internal sealed class ExpressionDraws(SeededRandom random, ValueDraws values)
{
    private static readonly string[] Binary =
    [
        "+",
        "-",
        "*",
        "/",
        "%",
        "||",
        "&",
        "|",
        "<<",
        ">>",
        "<",
        "<=",
        "=",
        "==",
        "<>",
        ">",
        "IS",
        "IS NOT",
        "AND",
        "OR",
        "LIKE",
        "NOT LIKE",
        "GLOB",
        "MATCH",
        "->",
        "->>",
        "IS NOT DISTINCT FROM",
    ];

    private static readonly string[] Types = ["TEXT", "INTEGER", "REAL", "BLOB", "NUMERIC", "ANY", ""];

    /// <summary>Generates an expression.</summary>
    /// <param name="depth">The maximum nesting depth.</param>
    /// <param name="columns">The columns that the expression may reference; empty for none.</param>
    internal string Draw(int depth, params string[] columns)
    {
        if (depth <= 0 || random.Chance(200))
        {
            return columns.Length > 0 && random.Chance(500) ? Pick(columns)
                : random.Chance(100) ? "?"
                : random.Chance(300) ? values.Small()
                : values.Literal();
        }

        string one() => Draw(depth - 1, columns);
        return random.Next(0, 24) switch
        {
            <= 11 => Call(depth, columns),
            12 or 13 => $"({one()} {Pick(Binary)} {one()})",
            14 => $"CASE WHEN {one()} THEN {one()} ELSE {one()} END",
            15 => $"CAST({one()} AS {Pick(Types)})",
            16 => $"({one()} COLLATE {(random.Chance(50) ? "missing" : Pick(LibraryFunctions.Collations))})",
            17 => $"({one()} {Pick("IN", "NOT IN")} ({one()}, {one()}))",
            18 => $"({one()} BETWEEN {one()} AND {one()})",
            19 => $"({one()} LIKE {one()} ESCAPE {Pick("'!'", "'!!'", "''", "NULL")})",
            20 => $"{Pick("-", "+", "~", "NOT ")}({one()})",
            21 => $"(({one()}) {Pick("ISNULL", "NOTNULL", "IS TRUE", "IS NOT FALSE")})",
            22 => $"(SELECT {one()} LIMIT 1)",
            23 => $"EXISTS (SELECT {one()} WHERE {one()})",
            _ => $"(({one()}, {one()}) {Pick("<", "=", "IS")} ({one()}, {one()}))",
        };
    }

    /// <summary>Generates a call to an aggregate or window function.</summary>
    internal string Aggregate(params string[] columns)
    {
        LibraryFunction function = PickFunction("aw");
        bool isWindow = function.Type == "w" && random.Chance(500);
        string arguments = Arguments(function, 1, columns);
        string call =
            $"{NameOf(function)}({(random.Chance(100) ? "DISTINCT " : "")}{arguments}"
            + $"{(random.Chance(100) && arguments.Length > 0 ? $" ORDER BY {Draw(1, columns)}" : "")})";
        call += random.Chance(150) ? $" FILTER (WHERE {Draw(1, columns)})" : "";
        return isWindow ? $"{call} OVER ({Window(columns)})" : call;
    }

    private string Window(string[] columns) =>
        (random.Chance(400) ? $"PARTITION BY {Draw(1, columns)} " : "")
        + $"ORDER BY {Draw(0, columns)}"
        + Pick(
            "",
            "",
            " ROWS BETWEEN 1 PRECEDING AND CURRENT ROW",
            " ROWS UNBOUNDED PRECEDING EXCLUDE TIES",
            " RANGE BETWEEN 1 PRECEDING AND 1.5 FOLLOWING",
            " GROUPS BETWEEN 1 FOLLOWING AND 2 FOLLOWING EXCLUDE GROUP",
            " ROWS BETWEEN -1 PRECEDING AND CURRENT ROW"
        );

    private string Call(int depth, string[] columns)
    {
        LibraryFunction function = PickFunction("s");
        return $"{NameOf(function)}({Arguments(function, depth - 1, columns)})";
    }

    private LibraryFunction PickFunction(string types)
    {
        while (true)
        {
            LibraryFunction function = LibraryFunctions.All[random.Next(0, LibraryFunctions.All.Length - 1)];
            if (
                types.Contains(function.Type, StringComparison.Ordinal)
                && (!LibraryFunctions.IsRefused(function) || random.Chance(30))
            )
            {
                return function;
            }
        }
    }

    private string Arguments(LibraryFunction function, int depth, string[] columns)
    {
        int count =
            random.Chance(30) ? random.Next(0, 5)
            : function.Arguments >= 0 ? function.Arguments
            : random.Chance(20) ? random.Next(8, 130)
            : random.Next(0, 5);
        return count == 1 && function.Name == "count" && random.Chance(300)
            ? "*"
            : string.Join(", ", Enumerable.Range(0, count).Select(_ => Draw(count > 7 ? 0 : depth, columns)));
    }

    private static string NameOf(LibraryFunction function) =>
        function.Name.All(static c => char.IsAsciiLetterOrDigit(c) || c == '_')
            ? function.Name
            : $"\"{function.Name}\"";

    private string Pick(params ReadOnlySpan<string> choices) => choices[random.Next(0, choices.Length - 1)];
}
