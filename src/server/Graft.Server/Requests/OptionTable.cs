namespace Graft.Server;

/// <summary>The options of one method of a route. Both the parser and the OpenAPI document use this table.</summary>
internal sealed class OptionTable
{
    // Longer text isn't a typo. The limit bounds the time of a suggestion and the size of a message.
    private const int NameLengthMax = 40;

    private readonly Dictionary<string, int> _positions = new(StringComparer.Ordinal);

    /// <param name="own">The route's options. One with the name of a common option replaces its description.</param>
    internal OptionTable(params QueryOption[] own)
    {
        Options = [.. own, .. Common.Where(common => !Array.Exists(own, each => each.Name == common.Name))];

        // QueryParameters has one bit for each option.
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Options.Length, 64, nameof(own));
        for (int i = 0; i < Options.Length; i++)
        {
            _positions.Add(Options[i].Name, i);
            foreach (string alias in Options[i].Aliases)
            {
                _positions.Add(alias, i);
            }
        }
    }

    /// <summary>The spellings of <c>database</c>. The console uses "db", and libSQL's term is "namespace".</summary>
    internal static string[] DatabaseKeys { get; } = [DatabaseSelector.Parameter, "db", "namespace"];

    /// <summary>The options of every route, which apply before its handler runs or only change whitespace.</summary>
    internal static QueryOption[] Common { get; } =
    [
        QueryOption.Duration(
            "timeout",
            "5s",
            "How long the node waits for the cluster, 10 s by default. Query execution is limited separately by "
                + "`db_timeout`."
        ),
        QueryOption.Flag("pretty", "Indent the JSON, except in streams and in the libSQL protocol."),
        // DatabaseSelector compares repeated selectors, together with those outside the query string.
        new(DatabaseSelector.Parameter, OptionKind.List, "The [name of the database](#database-selectors).")
        {
            Aliases = DatabaseKeys[1..],
        },
        new(DatabaseSelector.IdParameter, OptionKind.List, "The [ID of the database](#database-selectors)."),
    ];

    /// <summary>The table of a route that has only the common options.</summary>
    internal static OptionTable Default { get; } = new();

    internal QueryOption[] Options { get; }

    /// <summary>Returns the end of an error message with the nearest valid name, or an empty string.</summary>
    internal static string Suggest(string typed, IEnumerable<string> valid) =>
        typed.Length is > 0 and <= NameLengthMax && Suggestions.For(typed, valid) is [var nearest, ..]
            ? $"; did you mean {nearest}?"
            : "";

    /// <summary>Returns the position of an option in <see cref="Options"/>, or -1.</summary>
    internal int PositionOf(string name) => _positions.GetValueOrDefault(name, -1);

    /// <summary>
    /// Like <see cref="PositionOf"/>, for a name that a client sent. The database keys match in any letter case, and an
    /// option <c>NAME[]</c> matches every <c>NAME[KEY]</c>.
    /// </summary>
    internal int Recognize(string name) =>
        _positions.TryGetValue(name, out int position) ? position
        : DatabaseKeys.Contains(name, StringComparer.OrdinalIgnoreCase) ? PositionOf(DatabaseSelector.Parameter)
        : name.IndexOf('[', StringComparison.Ordinal) is > 0 and var bracket ? PositionOf($"{name[..bracket]}[]")
        : -1;

    /// <summary>Returns the error message for a name that isn't in the table.</summary>
    internal string DescribeUnknown(string name)
    {
        string[] names = [.. Options.Where(static each => !each.IsIgnored).Select(static each => each.Name)];
        string advice = Suggest(name, names) is { Length: > 0 } nearest
            ? nearest
            : $"; this route accepts {string.Join(", ", names.Order(StringComparer.Ordinal))}";
        return $"unknown option '{(name.Length > NameLengthMax ? $"{name[..NameLengthMax]}..." : name)}'{advice}";
    }
}
