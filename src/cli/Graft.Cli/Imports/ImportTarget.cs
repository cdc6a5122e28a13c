using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// The target table of an import. Maps the file's columns to table columns, and checks whether their values are stored
/// unchanged.
/// </summary>
internal sealed class ImportTarget
{
    private readonly RowFile _file;
    private readonly Dictionary<string, string> _types;
    private readonly ColumnPlan[] _plans;

    private ImportTarget(
        RowFile file,
        string table,
        IReadOnlyList<TableColumn> existing,
        Dictionary<string, string> types
    )
    {
        (_file, Table, IsNew, _types) = (file, table, existing.Count == 0, types);
        Columns = IsNew
            ? [.. file.Columns.Select((column, at) => new TableColumn(column, TypeOf(column, file.Guesses[at])))]
            : Match(existing);
        _plans =
        [
            .. Columns.Zip(file.Guesses, (column, guess) =>
                new ColumnPlan(column, guess, IsNew, types.ContainsKey(column.Name))
            ),
        ];
    }

    internal string Table { get; }

    internal bool IsNew { get; }

    /// <summary>
    /// The target columns, in the order of the file's columns. Values for generated columns are ignored.
    /// </summary>
    internal IReadOnlyList<TableColumn> Columns { get; }

    internal SqlStatement? Make =>
        IsNew
            ? new SqlStatement(
                "CREATE TABLE "
                    + $"{Quoted(Table)}("
                    + string.Join(
                        ", ",
                        Columns.Select(static column => $"{Quoted(column.Name)} {column.Type}".TrimEnd())
                    )
                    + ")"
            )
            : null;

    /// <summary>The indexes of the file's columns that are stored.</summary>
    internal int[] Stored => [.. Enumerable.Range(0, Columns.Count).Where(at => !Columns[at].IsGenerated)];

    /// <summary>Gives the specified types to the columns of an existing table that have none.</summary>
    /// <exception cref="FailureException">The table lacks a specified column, or declares its type.</exception>
    internal static TableColumn[] WithTypes(string table, TableColumn[] existing, Dictionary<string, string> types)
    {
        foreach (string name in existing.Length == 0 ? [] : types.Keys.ToArray())
        {
            TableColumn column = Array.Find(existing, each =>
                each.Name.Equals(name, StringComparison.OrdinalIgnoreCase)
            );
            if (column.Type is not "")
            {
                throw Failure.Usage(
                    column.Name is null
                        ? $"--type: the table {table} already exists, and has no column '{name}'"
                        : $"--type: can't set the type of {name}, because the table {table} already declares it"
                );
            }
        }

        return Array.ConvertAll(existing, column =>
            types.TryGetValue(column.Name, out string? type)
                ? column with
                {
                    Type = type,
                    LacksAffinity = true,
                }
                : column
        );
    }

    /// <param name="file">The rows.</param>
    /// <param name="table">The table's name.</param>
    /// <param name="existing">The table's columns, or empty if the table is to be created.</param>
    /// <param name="types">The column types that the user specified.</param>
    /// <exception cref="FailureException">The file or the types don't match the table.</exception>
    internal static ImportTarget Of(
        RowFile file,
        string table,
        IReadOnlyList<TableColumn> existing,
        Dictionary<string, string> types
    )
    {
        IEnumerable<string> columns =
            file.HasNames || existing.Count == 0 ? file.Columns : existing.Select(static column => column.Name);
        if (types.Keys.Except(columns, StringComparer.OrdinalIgnoreCase).FirstOrDefault() is { } unknown)
        {
            throw Failure.Usage(
                $"--type: the file has no column '{unknown}'; its columns are {string.Join(", ", file.Columns)}"
            );
        }

        var target = new ImportTarget(file, table, existing, types);
        Array.ForEach(target._plans, static plan => plan.Validate());
        return target;
    }

    /// <summary>Notes for the user, such as which numbers are kept as text and which lose their formatting.</summary>
    internal IEnumerable<string> Notes => Explain(Columns.Zip(_plans));

    /// <summary>The notes about columns whose values may not be stored as written.</summary>
    internal IEnumerable<string> Warnings => Explain(Columns.Zip(_plans).Where(static each => !each.Second.KeepsText));

    private IEnumerable<string> Explain(IEnumerable<(TableColumn First, ColumnPlan Second)> columns) =>
        columns
            .SelectMany(each =>
                each.First.IsGenerated
                    ? [$"{each.First.Name} is a generated column of {Table}, so the values in the file are ignored"]
                : each.First.VectorParameter is null ? each.Second.Explain()
                : []
            )
            .OfType<string>();

    /// <summary>Converts a value from the file for storage in the target column.</summary>
    /// <param name="at">The index of the column in the file.</param>
    /// <param name="value">The value in the file.</param>
    internal SqlValue Convert(int at, SqlValue value) =>
        Columns[at].LacksAffinity ? Columns[at].ApplyAffinity(_plans[at].Convert(value)) : _plans[at].Convert(value);

    internal static string Quoted(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    private string TypeOf(string column, ColumnGuess guess) =>
        _types.TryGetValue(column, out string? specified) ? specified : guess.Type;

    private IReadOnlyList<TableColumn> Match(IReadOnlyList<TableColumn> existing)
    {
        if (!_file.HasNames)
        {
            // An export includes generated columns, but a file from another source may not.
            TableColumn[] stored = [.. existing.Where(static column => !column.IsGenerated)];
            return _file.Columns.Count == existing.Count ? existing
                : _file.Columns.Count == stored.Length ? stored
                : throw Refused(
                    $"the file has no header and {Words.Count(_file.Columns.Count, "column")}, but {Table} has "
                        + $"{existing.Count}",
                    existing
                );
        }

        TableColumn[] named =
        [
            .. _file.Columns.Select(column =>
                existing.FirstOrDefault(each => each.Name.Equals(column, StringComparison.OrdinalIgnoreCase))
            ),
        ];
        int unknown = Array.FindIndex(named, static column => column.Name is null);
        return unknown >= 0 ? throw Refused($"{Table} has no column '{_file.Columns[unknown]}'", existing)
            : named.All(static column => column.IsGenerated)
                ? throw Refused(
                    $"nothing to import: all columns in the file are generated columns of {Table}",
                    existing
                )
            : named;
    }

    private static FailureException Refused(string message, IReadOnlyList<TableColumn> existing) =>
        new(
            new Failure(FailureCode.Refused, message)
            {
                Facts =
                [
                    $"table columns: {string.Join(", ", existing.Select(static column => column.Name))}",
                    "use --no-header if the first line of the file is data, or --names to rename the columns",
                ],
                Outcome = Outcome.NotApplied,
            }
        );
}
