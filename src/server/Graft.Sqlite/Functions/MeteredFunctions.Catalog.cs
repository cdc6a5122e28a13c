namespace Graft.Sqlite;

/// <content>Lists the replaced functions and their cost models.</content>
internal sealed partial class MeteredFunctions
{
    private const int ManyArguments = 8;

    /// <summary>
    /// The highest argument count that is metered for functions registered once per count. Registering 1,000 variants
    /// of each name would take longer than opening a database.
    /// </summary>
    internal const int PricedArgumentsMax = 127;

    private static readonly (string Name, int Arguments, FunctionCost Cost, bool InQueries)[] Functions =
    [
        ("instr", 2, FunctionCost.Product, true),
        ("replace", 3, FunctionCost.Product, true),
        ("trim", 2, FunctionCost.Product, true),
        ("ltrim", 2, FunctionCost.Product, true),
        ("rtrim", 2, FunctionCost.Product, true),
        ("json_patch", 2, FunctionCost.Product, true),
        ("json_set", -1, FunctionCost.Paths, true),
        ("json_insert", -1, FunctionCost.Paths, true),
        // The replacements cannot use indexes. Queries, and writes with a time limit, keep the built-ins and limit the
        // pattern's length instead.
        ("like", 2, FunctionCost.Product, false),
        ("like", 3, FunctionCost.Product, false),
        ("glob", 2, FunctionCost.Product, false),
        ("printf", -1, FunctionCost.Format, true),
        .. Enumerable
            .Range(ManyArguments, PricedArgumentsMax - ManyArguments + 1)
            .SelectMany(static count =>
                new[]
                {
                    ("json_extract", count, FunctionCost.Paths, false),
                    ("json_remove", count, FunctionCost.Paths, false),
                    ("json_replace", count, FunctionCost.Paths, false),
                }
            ),
    ];

    // Functions that SQLite 3.35, which a user may have chosen as the library, lacks or includes only as a build
    // option. Calling a function that the library lacks fails.
    private static readonly (string Name, int Arguments, FunctionCost Cost, bool InQueries)[] Newer =
    [
        ("format", -1, FunctionCost.Format, true),
        ("unhex", 2, FunctionCost.Product, true),
        ("jsonb_patch", 2, FunctionCost.Product, true),
        ("json_array_insert", -1, FunctionCost.Paths, true),
        ("jsonb_set", -1, FunctionCost.Paths, true),
        ("jsonb_insert", -1, FunctionCost.Paths, true),
        ("jsonb_array_insert", -1, FunctionCost.Paths, true),
        .. Enumerable
            .Range(ManyArguments, PricedArgumentsMax - ManyArguments + 1)
            .SelectMany(static count =>
                new[]
                {
                    ("jsonb_extract", count, FunctionCost.Paths, false),
                    ("jsonb_remove", count, FunctionCost.Paths, false),
                    ("jsonb_replace", count, FunctionCost.Paths, false),
                }
            ),
        .. new[]
        {
            "acos",
            "acosh",
            "asin",
            "asinh",
            "atan",
            "atanh",
            "cos",
            "cosh",
            "exp",
            "ln",
            "log",
            "log10",
            "log2",
            "sin",
            "sinh",
            "tan",
            "tanh",
        }.Select(static name => (name, 1, FunctionCost.Forbidden, false)),
        ("atan2", 2, FunctionCost.Forbidden, false),
        ("log", 2, FunctionCost.Forbidden, false),
        ("pow", 2, FunctionCost.Forbidden, false),
        ("power", 2, FunctionCost.Forbidden, false),
    ];

    /// <summary>
    /// The replaced functions: name, argument count (−1 for any), cost model, and whether the function is also replaced
    /// in queries.
    /// </summary>
    internal static readonly (string Name, int Arguments, FunctionCost Cost, bool InQueries)[] All =
    [
        .. Functions,
        .. Newer,
    ];
}
