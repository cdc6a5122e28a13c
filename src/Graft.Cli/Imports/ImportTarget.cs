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

    private ImportTarget(RowFile file, string table, IReadOnlyList<TableColumn> there, Dictionary<string, string> types)
    {
        (_file, Table, IsNew, _types) = (file, table, there.Count == 0, types);
        Columns = IsNew
            ? [.. file.Columns.Select((column, at) => new TableColumn(column, TypeOf(column, file.Guesses[at])))]
            : Match(there);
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
                $"CREATE TABLE {Quoted(Table)}({string.Join(", ", Columns.Select(static column => $"{Quoted(column.Name)} {column.Type}".TrimEnd()))})"
            )
            : null;

    /// <summary>The indexes of the file's columns that are stored.</summary>
    internal IReadOnlyList<int> Stored => [.. Enumerable.Range(0, Columns.Count).Where(at => !Columns[at].IsGenerated)];

    internal string Insert
    {
        get
        {
            IReadOnlyList<int> stored = Stored;
            return $"INSERT INTO {Quoted(Table)}({string.Join(',', stored.Select(at => Quoted(Columns[at].Name)))}) "
                + $"VALUES({string.Join(',', Enumerable.Repeat("?", stored.Count))})";
        }
    }

    /// <param name="file">The rows.</param>
    /// <param name="table">The table's name.</param>
    /// <param name="there">The table's columns, or empty if the table is to be created.</param>
    /// <param name="types">The column types that the user specified for a new table.</param>
    /// <exception cref="FailureException">The file or the types don't match the table.</exception>
    internal static ImportTarget Of(
        RowFile file,
        string table,
        IReadOnlyList<TableColumn> there,
        Dictionary<string, string> types
    )
    {
        if (
            types.Keys.FirstOrDefault(column =>
                there.Count > 0 || !file.Columns.Contains(column, StringComparer.OrdinalIgnoreCase)
            ) is
            { } wrong
        )
        {
            throw Failure.Usage(
                there.Count > 0
                    ? $"--type: {table} is there and has its types"
                    : $"--type: the file has no column '{wrong}'; it has {string.Join(", ", file.Columns)}"
            );
        }

        var target = new ImportTarget(file, table, there, types);
        target.ThrowIfRounded();
        return target;
    }

    /// <summary>Notes for the user, such as which numbers are kept as text and which lose their formatting.</summary>
    internal IEnumerable<string> Notes => Columns.Zip(_file.Guesses, Explain).OfType<string>();

    /// <summary>Converts a value for its target column.</summary>
    /// <param name="at">The index of the column in the file.</param>
    /// <param name="value">The value in the file.</param>
    internal SqlValue Convert(int at, SqlValue value) =>
        value.Kind == SqlValueKind.Text && Columns[at].IsNumeric && _file.Guesses[at].HasDecimalComma
            ? SqlValue.FromText(value.Text.Replace(',', '.'))
            : value;

    internal static string Quoted(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    private string? Explain(TableColumn column, ColumnGuess guess)
    {
        string name = column.Name;
        if (column.IsGenerated)
        {
            return $"{name} is generated: {Table} computes it, and the values in the file are left out";
        }

        string flag = $"--type {ShellWord.Of(name)}";
        bool isChosen = IsNew && !_types.ContainsKey(name);
        if (column.IsNumeric && (guess.HasDecimalComma || guess.Unread is null))
        {
            return guess.Kept is not { } changed ? null
                : !isChosen ? $"{name} is {column.Type}, so {changed} is stored as a number"
                : guess.Versions is var (first, second)
                    ? $"{name} is {column.Type}, so {changed} is stored as a number. "
                        + (first == second ? $"{first} could be a version" : $"{first} and {second} could be versions")
                        + $": {flag}=TEXT keeps what is written"
                : $"{name} is {column.Type}, so {changed} is stored as a number; {flag}=TEXT keeps what is written";
        }

        if (column.IsNumeric)
        {
            return $"{name} is {column.Type}, and SQLite reads no number in {guess.Unread}: it's stored as text";
        }

        return !isChosen || column.Type != "TEXT" || !guess.IsNumeric ? null
            : guess.Unread is { } unread ? $"{name} is TEXT, because SQLite reads no number in {unread}"
            : guess.Kept is { } kept
                ? $"{name} is TEXT, because {kept} would change as a number; {flag}=NUMERIC has numbers"
            : null;
    }

    private string TypeOf(string column, ColumnGuess guess) =>
        _types.TryGetValue(column, out string? said) ? said : guess.Type;

    private IReadOnlyList<TableColumn> Match(IReadOnlyList<TableColumn> there)
    {
        if (!_file.HasNames)
        {
            // An export includes generated columns, but a file from another source may not.
            TableColumn[] stored = [.. there.Where(static column => !column.IsGenerated)];
            return _file.Columns.Count == there.Count ? there
                : _file.Columns.Count == stored.Length ? stored
                : throw Refused(
                    $"the file has {Words.Count(_file.Columns.Count, "column")} without names, and {Table} has {there.Count}",
                    there
                );
        }

        TableColumn[] named =
        [
            .. _file.Columns.Select(column =>
                there.FirstOrDefault(each => each.Name.Equals(column, StringComparison.OrdinalIgnoreCase))
            ),
        ];
        int unknown = Array.FindIndex(named, static column => column.Name is null);
        return unknown >= 0 ? throw Refused($"{Table} has no column '{_file.Columns[unknown]}'", there)
            : named.All(static column => column.IsGenerated)
                ? throw Refused($"the file has no column that {Table} stores: all of them are generated", there)
            : named;
    }

    // Rejects values that the column's type would round, because SQLite rounds them silently.
    private void ThrowIfRounded()
    {
        for (int at = 0; at < Columns.Count; at++)
        {
            if (Columns[at].IsGenerated)
            {
                continue;
            }

            if (
                Columns[at].IsNumeric
                && (Columns[at].IsReal ? _file.Guesses[at].RoundedAsReal : _file.Guesses[at].Rounded)
                    is var (text, line)
            )
            {
                throw new FailureException(
                    new Failure(
                        FailureCode.Refused,
                        $"line {Words.Number(line)}: {text} would be rounded in column {Columns[at].Name}, which is {Columns[at].Type}"
                    )
                    {
                        Facts = ["a column of type TEXT keeps all digits"],
                        Outcome = Outcome.NotApplied,
                    }
                );
            }
        }
    }

    private static FailureException Refused(string message, IReadOnlyList<TableColumn> there) =>
        new(
            new Failure(FailureCode.Refused, message)
            {
                Facts =
                [
                    $"its columns: {string.Join(", ", there.Select(static column => column.Name))}",
                    "if the first line of the file is a row: --no-header; to give the columns other names: --names",
                ],
                Outcome = Outcome.NotApplied,
            }
        );
}
