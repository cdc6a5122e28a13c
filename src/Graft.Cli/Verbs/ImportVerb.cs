using System.CommandLine;
using System.Globalization;
using System.Text;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft import</c>.</summary>
internal static class ImportVerb
{
    private static readonly Argument<string> Path = new("file")
    {
        Description = "A file with CSV, TSV, JSON lines or SQL; - for the standard input",
    };
    private static readonly Argument<string?> Table = new("table")
    {
        Description = "The table for the rows. If it doesn't exist, it's created (default: the file's name)",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private static readonly Option<string?> Format = Globals.Choice(
        "--format",
        null,
        "The file's format, if its name doesn't say it",
        "csv",
        "tsv",
        "jsonl",
        "sql"
    );
    private static readonly Option<string?> Encoding = new("--encoding")
    {
        Description = "The file's encoding, if it isn't recognized: windows-1252",
        HelpName = "name",
    };
    private static readonly Option<string?> Separator = new("--separator")
    {
        Description = "The sign between two cells; tab for a tab",
        HelpName = "sign",
    };
    private static readonly Option<bool> Header = new("--header")
    {
        Description = "The first line has the names of the columns; --no-header: the first line is a row",
    };
    private static readonly Option<string?> Names = new("--names")
    {
        Description = "Names for the columns, in the place of those in the file",
        HelpName = "name,...",
    };
    private static readonly Option<string[]> Types = new("--type")
    {
        Description = "Type of a column, for a new table; may be repeated",
        HelpName = "column=type",
    };
    private static readonly Option<bool> NoQuotes = new("--no-quotes")
    {
        Description = "Treat quote marks as ordinary text",
    };
    private static readonly Option<string?> SkipLines = new("--skip-lines")
    {
        Description = "Ignore this many lines at the top of the file, such as a title",
        HelpName = "count",
    };
    private static readonly Option<string?> Skip = new("--skip")
    {
        Description = "Ignore this many rows, because an earlier import has added them",
        HelpName = "count",
    };
    private static readonly Option<bool> DryRun = new("--dry-run")
    {
        Description = "Read the file, print what would be done, and change nothing",
    };

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var verb = new GraftVerb("import", "Add rows from a file to a table", VerbGroup.Safety)
        {
            Arguments = { Path, Table },
            Options = { Format, Encoding, Separator, Header, Names, Types, NoQuotes, SkipLines, Skip, DryRun },
            Examples = ["graft import users.csv --dry-run", "graft import events.jsonl log", "graft import dump.sql"],
            Remarks =
            [
                "The command recognizes the encoding, the separator, and the names and types of",
                "columns, and prints them. A flag sets each of them. Prices (12, 99.90) become",
                "numbers, also with a decimal comma in a file with semicolons. Codes (007) and",
                "versions (1.9, 1.10) stay text.",
                "A file that can't be stored as it's written is refused before anything is sent.",
                "Parts of half a megabyte take effect one after the other. If the command stops,",
                "it prints the command that continues there.",
            ],
        };
        return verbs.Calling(verb, RunAsync);
    }

    private static async Task<int> RunAsync(Invocation run, Connection connection, CancellationToken cancellation)
    {
        string path = run.Typed.GetValue(Path)!;
        string name = run.Typed.GetValue(Format)
            ?? System.IO.Path.GetExtension(Unpacked(path)).TrimStart('.').ToLowerInvariant();
        ImportFormat format = name switch
        {
            "csv" or "tsv" or "tab" => ImportFormat.Csv,
            "jsonl" or "ndjson" or "json" => ImportFormat.JsonLines,
            "sql" => ImportFormat.Sql,
            _ when path != TextSource.Input && !File.Exists(path) => throw Failure.Usage($"there is no file '{path}'"),
            "db" or "sqlite" or "sqlite3" => throw Failure.Usage(
                $"'{path}' is a whole database, which takes the place of all data",
                $"graft restore {ShellWord.Of(path)} --dry-run"
            ),
            _ => throw Unclear(run, path),
        };
        if (format == ImportFormat.Sql && run.Terminal.Transaction is not null)
        {
            throw Failure.Usage(
                "a transaction has begun, and a file with SQL may have its own: .read runs its statements in this one"
            );
        }

        long skip = Count(run, Skip, "how many rows are in already");
        using TextSource source = TextSource.Open(
            path,
            run.Typed.GetValue(Encoding),
            run.Terminal.OpenInput,
            takesEncoding: true
        );
        return format == ImportFormat.Sql
            ? await ImportSqlAsync(run, connection, source, skip, cancellation)
            : await ImportRowsAsync(
                run,
                connection,
                source,
                format,
                name is "tsv" or "tab" ? '\t' : ',',
                skip,
                cancellation
            );
    }

    // Strips the compression suffix: users.csv.gz becomes users.csv.
    private static string Unpacked(string path) =>
        path.EndsWith(".gz", StringComparison.OrdinalIgnoreCase) ? path[..^3] : path;

    // Report a non-text file as such, because no --format would help.
    private static FailureException Unclear(Invocation run, string path)
    {
        if (path != TextSource.Input)
        {
            using TextSource source = TextSource.Open(path, run.Typed.GetValue(Encoding), takesEncoding: true);
        }

        return Failure.Usage($"the format of '{path}' isn't clear: add --format csv, tsv, jsonl or sql");
    }

    private static long Count(Invocation run, Option<string?> flag, string what) =>
        run.Typed.GetValue(flag) is not { } typed ? 0
        : long.TryParse(
            typed.Replace(",", "", StringComparison.Ordinal),
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out long count
        )
            ? count
        : throw Failure.Usage($"{flag.Name}: expected {what}, found '{typed}'");

    private static async Task<int> ImportSqlAsync(
        Invocation run,
        Connection connection,
        TextSource source,
        long skip,
        CancellationToken cancellation
    )
    {
        long total;
        SqlUnit? unit;
        try
        {
            unit = SqlUnit.Find(source, out total);
        }
        catch (Exception wrong) when (wrong is FormatException or IOException or DecoderFallbackException)
        {
            throw source.Unreadable(wrong);
        }

        string readAs = source.EncodingName == TextEncoding.Utf8.Name ? "" : $"read as {source.EncodingName}\n";
        if (run.Typed.GetValue(DryRun))
        {
            await ReportAsync(
                run,
                "ImportPlan",
                source.Path,
                null,
                total,
                null,
                $"{source.Path}: {Words.Count(total, "statement")}\n{readAs}nothing was changed\n"
            );
            return 0;
        }

        if (readAs.Length > 0)
        {
            run.Inform($"{source.Path}: {readAs.TrimEnd()}");
        }

        if (unit is not null && skip == 0 && await TrySendAsync(run, connection, source, unit, total, cancellation))
        {
            return 0;
        }

        var import = new ImportRun(run, connection, "statement", ResumeCommand(run, source.Path, null));
        await import.SendAsync(SqlFile.ReadSteps(source), skip, null, total, cancellation);
        await ReportAsync(
            run,
            "Imported",
            source.Path,
            null,
            import.Done,
            import,
            $"ran {Words.Count(import.Done - skip, "statement")} of {source.Path} in {Words.Count(import.Requests, "request")}\n"
        );
        return 0;
    }

    // A dump also disables foreign keys, but only creates tables and rows. If it can't be sent as one request, because
    // it is too large or a member isn't upgraded yet, fall back to batches.
    private static async Task<bool> TrySendAsync(
        Invocation run,
        Connection connection,
        TextSource source,
        SqlUnit unit,
        long total,
        CancellationToken cancellation
    )
    {
        ulong index;
        try
        {
            index = await unit.SendAsync(run, connection, source, cancellation);
        }
        catch (FailureException refused) when (!unit.RemovesRows && refused.Failure.Outcome == Outcome.NotApplied)
        {
            return false;
        }

        await run.Terminal.Out.WriteAsync(
            run.IsJson ? JsonText.OfKind("Imported", json =>
                {
                    json.WriteString("file", source.Path);
                    json.WriteNumber("statements", total);
                    json.WriteNumber("requests", 1);
                    json.WriteNumber("index", index);
                })
            : run.IsQuiet ? ""
            : $"ran {Words.Count(total, "statement")} of {source.Path} in 1 request\n"
        );
        return true;
    }

    private static async Task<int> ImportRowsAsync(
        Invocation run,
        Connection connection,
        TextSource source,
        ImportFormat format,
        char usualSeparator,
        long skip,
        CancellationToken cancellation
    )
    {
        string table = run.Typed.GetValue(Table)
            ?? (
                source.Path == TextSource.Input
                    ? throw Failure.Usage(
                        "the input has no name: say which table its rows go into",
                        "graft import - TABLE --format csv"
                    )
                    : System.IO.Path.GetFileNameWithoutExtension(Unpacked(source.Path))
            );
        Dictionary<string, string> types = ReadTypes(run);
        IReadOnlyList<TableColumn> there = await ColumnsOfAsync(run, connection, table, cancellation);
        var file = RowFile.Read(source, format, ReadOptions(run, usualSeparator, there));
        var target = ImportTarget.Of(file, table, there, types);
        string plan = Describe(file, source.Path, target);
        if (run.Typed.GetValue(DryRun))
        {
            await ReportAsync(run, "ImportPlan", source.Path, table, file.Rows, null, $"{plan}nothing was changed\n");
            return 0;
        }

        run.Inform(plan.TrimEnd());
        string insert = target.Insert;
        IReadOnlyList<int> stored = target.Stored;
        IEnumerable<ImportStep> steps = file.ReadRows()
            .Select(row => new ImportStep(
                row.Line,
                new SqlStatement(
                    insert,
                    [
                        .. stored.Select(at => new SqlParameter(
                            null,
                            at < row.Values.Length ? target.Convert(at, row.Values[at]) : SqlValue.Null
                        )),
                    ]
                ),
                insert.Length
                    + 8
                    + row.Values.Sum(static value => value.Kind == SqlValueKind.Text ? value.Bytes.Length + 4 : 10)
            ));
        var import = new ImportRun(run, connection, "row", ResumeCommand(run, source.Path, table));
        await import.SendAsync(steps, skip, target.Make, file.Rows, cancellation);
        await ReportAsync(
            run,
            "Imported",
            source.Path,
            table,
            import.Done,
            import,
            $"{Words.Count(import.Done - skip, "row")} imported into {table} in {Words.Count(import.Requests, "request")}\n"
        );
        return 0;
    }

    private static ImportOptions ReadOptions(Invocation run, char usualSeparator, IReadOnlyList<TableColumn> there)
    {
        bool hasNames = run.Typed.GetValue(Header);
        if (hasNames && !run.HasHeader)
        {
            throw Failure.Usage("--header and --no-header exclude each other");
        }

        return new ImportOptions
        {
            Separator = run.Typed.GetValue(Separator) switch
            {
                null => null,
                "tab" or "\\t" or "\t" => '\t',
                [var one] and not ("\"" or "\n" or "\r") => one,
                var other => throw Failure.Usage($"--separator: expected one sign, or tab, found '{other}'"),
            },
            UsualSeparator = usualSeparator,
            HasQuotes = !run.Typed.GetValue(NoQuotes),
            SkippedLines = Count(run, SkipLines, "how many lines stand above the table"),
            HasNames =
                hasNames ? true
                : run.HasHeader ? null
                : false,
            Names = (run.Typed.GetValue(Names) ?? "").Split(
                ',',
                StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries
            ),
            ExistingColumns = there,
        };
    }

    private static Dictionary<string, string> ReadTypes(Invocation run) =>
        (run.Typed.GetValue(Types) ?? [])
            .Select(static typed =>
                typed.LastIndexOf('=') is > 0 and var equals
                && typed[(equals + 1)..].ToUpperInvariant() is "TEXT" or "INTEGER" or "REAL" or "NUMERIC" or "BLOB"
                    ? (Column: typed[..equals], Type: typed[(equals + 1)..].ToUpperInvariant())
                    : throw Failure.Usage(
                        $"--type: expected a column and TEXT, INTEGER, REAL, NUMERIC or BLOB, such as price=REAL, found '{typed}'"
                    )
            )
            .ToDictionary(static each => each.Column, static each => each.Type, StringComparer.OrdinalIgnoreCase);

    // Rebuilds the command line without --skip. The caller appends the new count.
    private static string ResumeCommand(Invocation run, string path, string? table) =>
        string.Join(
            ' ',
            new[] { "graft import", ShellWord.Of(path) }
                .Concat(table is null ? [] : [ShellWord.Of(table)])
                .Concat(
                    new Option[] { Format, Encoding, Separator, Header, Names, Types, NoQuotes, SkipLines }.SelectMany(
                        option =>
                            run.Typed.GetResult(option) is { Implicit: false } said
                                ? said
                                    .Tokens.Select(static token => ShellWord.Of(token.Value))
                                    .SelectMany(value => new[] { option.Name, value })
                                    .DefaultIfEmpty(option.Name)
                                : []
                    )
                )
                .Concat(run.HasHeader ? [] : ["--no-header"])
        );

    private static async Task<IReadOnlyList<TableColumn>> ColumnsOfAsync(
        Invocation run,
        Connection connection,
        string table,
        CancellationToken cancellation
    )
    {
        // hidden is 1 for virtual table columns that SELECT * omits, and 2 or 3 for generated columns.
        var query = new SqlQuery([
            new SqlStatement(
                "SELECT name, type, hidden > 1 FROM pragma_table_xinfo(?) WHERE hidden <> 1",
                [new SqlParameter(null, SqlValue.FromText(table))]
            ),
        ])
        {
            TimeMax = run.Timeout,
        };
        SqlAnswer answer = run.Terminal.Transaction is { } transaction
            ? await transaction(query.Statements, cancellation)
            : await connection.CallAsync(
                CallKind.Read,
                async (client, cancel) =>
                    SqlWire.DecodeAnswer(
                        (await client.QueryAsync(SqlWire.Encode(query), default, default, cancel)).Answer
                    ),
                cancellation
            );
        return answer.FirstFailure is { } failure
                ? throw new FailureException(FailureMap.OfSql(failure, "", Outcome.NotApplied))
            : answer.Results is [SqlRows rows] ? [.. Enumerable.Range(0, rows.Count).Select(row => ColumnOf(rows[row]))]
            : [];
    }

    private static TableColumn ColumnOf(ReadOnlySpan<SqlValue> row) =>
        new(row[0].Text, row[1].Text) { IsGenerated = row[2].Integer != 0 };

    private static string Describe(RowFile file, string path, ImportTarget target)
    {
        var text = new StringBuilder(
            $"{path}: {Words.Count(file.Rows, "row")}, {Words.Count(file.Columns.Count, "column")}{(file.HasNames ? "" : " without names")}\n"
        );
        text.Append($"read as: {file.ReadAs}\n");
        text.Append(target.IsNew ? $"new table {target.Table}:\n" : $"into {target.Table}, which is there:\n");
        text.Append(
            TextTable.Of(
                ["  column", "values"],
                file.Columns.Zip(
                    target.IsNew
                        ? target.Columns.Select(static column => column.Type)
                        : file.Guesses.Select(static guess => guess.Type),
                    static (column, type) => (IReadOnlyList<string>)[$"  {column}", type.Length > 0 ? type : "any"]
                )
            )
        );
        foreach (string note in file.Notes.Concat(target.Notes))
        {
            text.Append(note).Append('\n');
        }

        return text.ToString();
    }

    private static Task ReportAsync(
        Invocation run,
        string kind,
        string path,
        string? table,
        long count,
        ImportRun? import,
        string text
    ) =>
        run.Terminal.Out.WriteAsync(
            !run.IsJson
                ? run.IsQuiet
                    ? ""
                    : text
                : JsonText.OfKind(kind, json =>
                {
                    json.WriteString("file", path);
                    if (table is not null)
                    {
                        json.WriteString("table", table);
                    }

                    json.WriteNumber(table is null ? "statements" : "rows", count);
                    if (import is not null)
                    {
                        json.WriteNumber("requests", import.Requests);
                        json.WriteNumber("index", import.Index);
                    }
                })
        );
}
