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
        Description = "A CSV, TSV, JSON Lines or SQL file, or - for standard input",
    };
    private static readonly Argument<string?> Table = new("table")
    {
        Description = "The target table, which is created if necessary (default: the file name)",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private static readonly Option<string?> Format = Globals.Choice(
        "--format",
        null,
        "The file format (default: detected from the file extension). copy is PostgreSQL's text format",
        "csv",
        "tsv",
        "copy",
        "jsonl",
        "sql"
    );
    private static readonly Option<string?> Encoding = new("--encoding")
    {
        Description = "The file encoding, such as windows-1252 (default: UTF-8). A byte order mark takes precedence",
        HelpName = "name",
    };
    private static readonly Option<string?> Separator = new("--separator")
    {
        Description = "The field separator: a single character, or the word tab",
        HelpName = "char",
    };
    private static readonly Option<bool> Header = new("--header")
    {
        Description = "Treat the first line as column names. Use --no-header to treat the line as data",
    };
    private static readonly Option<string?> Names = new("--names")
    {
        Description = "Column names to use instead of those in the file",
        HelpName = "name,...",
    };
    private static readonly Option<string[]> Types = new("--type")
    {
        Description = "Set the type of a new or untyped column; may be repeated",
        HelpName = "column=type",
    };
    private static readonly Option<bool> NoQuotes = new("--no-quotes")
    {
        Description = "Treat quotation marks as ordinary text",
    };
    private static readonly Option<string?> SkipLines = new("--skip-lines")
    {
        Description = "Skip this many lines at the top of the file, such as a title",
        HelpName = "count",
    };
    private static readonly Option<string[]> Nulls = new("--null")
    {
        Description = "Import cells with exactly this text as NULL; may be repeated",
        HelpName = "text",
    };
    private static readonly Option<string?> Decimal = Globals.Choice(
        "--decimal",
        null,
        "The decimal separator of ambiguous numbers such as 1,234",
        "point",
        "comma"
    );
    private static readonly Option<bool> Round = new("--round")
    {
        Description = "Round numbers that have more digits than a REAL holds",
    };
    private static readonly Option<bool> ShortRows = new("--short-rows")
    {
        Description = "Import a row that has too few cells, even if the row looks like a footer or appears truncated",
    };
    private static readonly Option<string?> Extra = Globals.Choice(
        ExtraLines.Flag,
        null,
        "Skip or keep lines that repeat the header, underline it, or look like units or totals",
        "skip",
        "keep"
    );
    private static readonly Option<bool> Multiline = new(StrayQuote.Flag)
    {
        Description = "Accept a quoted cell that spans lines, even if those lines look like rows",
    };
    private static readonly Option<bool> EmptyRows = new("--keep-empty-rows")
    {
        Description = "Import a row of empty cells as a row of NULLs instead of skipping it",
    };
    private static readonly Option<string?> RowsPath = new(JsonRowList.Flag)
    {
        Description = "The key of the list of rows in a JSON object, such as data.items, or . for the object itself",
        HelpName = "key",
    };
    private static readonly Option<string?> Skip = new("--skip")
    {
        Description = "Skip this many rows or statements, to resume an earlier import",
        HelpName = "count",
    };
    private static readonly Option<bool> SplitTransactions = new(SqlPlan.SplitFlag)
    {
        Description = "Commit a SQL file's large transactions in batches, even if they change existing data",
    };
    private static readonly Option<bool> DryRun = new("--dry-run")
    {
        Description = "Read the file and print the plan without making changes",
    };

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var verb = new GraftVerb("import", "Import rows from a file into a table", VerbGroup.Safety)
        {
            Arguments = { Path, Table },
            Options =
            {
                Format,
                Encoding,
                Separator,
                Header,
                Names,
                Types,
                Nulls,
                Decimal,
                Round,
                ShortRows,
                Extra,
                Multiline,
                EmptyRows,
                RowsPath,
                NoQuotes,
                SkipLines,
                Skip,
                SplitTransactions,
                DryRun,
                EncryptionFlags.Key,
            },
            Examples = ["graft import users.csv --dry-run", "graft import events.jsonl log", "graft import dump.sql"],
            Remarks =
            [
                "The command detects and prints the file's field separator, column",
                "names and column types. Use flags to override the detected settings. Values such",
                "as 99.90, 1.5e3, 1,234.50 and 1.234,50 are stored as numbers. In a numeric",
                "column, markers such as N/A are stored as NULL. Codes such as 007 and version",
                "numbers such as 1.9 and 1.10 are stored as text. The command prints a note that",
                "explains each such choice of type. If a file can be read in two ways, or can't",
                "be imported without altering its data, the command rejects it before it sends",
                "any rows, and names the line and the flags that decide.",
                "Rows are committed in batches of up to 2,000 rows or half a megabyte. If the",
                "import stops early, graft import prints a command that you can run to resume it,",
                "unless the outcome of the last batch is unknown. A transaction in a SQL file is",
                "split into batches only if it has nothing but plain inserts, or only fills",
                "tables that it creates.",
            ],
        };
        return verbs.Calling(verb, RunAsync);
    }

    private static async Task<int> RunAsync(Invocation run, Connection connection, CancellationToken cancellation)
    {
        string path = run.Typed.GetValue(Path)!;
        string name = run.Typed.GetValue(Format)
            ?? System.IO.Path.GetExtension(WithoutGzipSuffix(path)).TrimStart('.').ToLowerInvariant();
        ImportFormat format = name switch
        {
            "csv" or "tsv" or "tab" => ImportFormat.Csv,
            "copy" => ImportFormat.Copy,
            "jsonl" or "ndjson" or "json" => ImportFormat.JsonLines,
            "sql" => ImportFormat.Sql,
            _ when path != TextSource.Input && !File.Exists(path) => throw Failure.Usage(
                $"the file '{path}' does not exist"
            ),
            _ when BackupInput.IsEncrypted(path) && run.Typed.GetValue(Format) is null => ImportFormat.Sql,
            "db" or "sqlite" or "sqlite3" => throw Failure.Usage(
                $"can't import the database file '{path}'; to replace all data with this file, use graft restore",
                $"graft restore {ShellWord.Of(path)} --dry-run"
            ),
            _ => throw UnknownFormat(run, path),
        };
        if (format == ImportFormat.Sql && run.Terminal.Transaction is not null)
        {
            throw Failure.Usage(
                "can't import a SQL file inside a transaction, because the file may contain its own transactions; "
                    + "use .read to run the file in the current transaction"
            );
        }

        if (format == ImportFormat.Sql && run.Typed.GetValue(Table) is { } extra)
        {
            throw Failure.Usage(
                $"unexpected argument '{extra}'; a SQL file needs no table, and each file needs its own import"
            );
        }

        long skip = Count(run, Skip, "the number of rows already imported");
        using TextSource source = TextSource.Open(
            path,
            run.Typed.GetValue(Encoding),
            run.Terminal.OpenInput,
            takesEncoding: true,
            BackupInput.ForText(run, path, cancellation)
        );
        if (!source.IsDecrypted && run.Typed.GetValue(EncryptionFlags.Key) is not null)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"'{path}' isn't encrypted, or its start is missing or was changed")
                {
                    Outcome = Outcome.NotApplied,
                    Hints = ["to import an unencrypted file, omit --archive-key"],
                }
            );
        }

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
    private static string WithoutGzipSuffix(string path) =>
        path.EndsWith(".gz", StringComparison.OrdinalIgnoreCase) ? path[..^3] : path;

    // Opening the file first throws a more specific error if the file isn't text, in which case no --format would help.
    private static FailureException UnknownFormat(Invocation run, string path)
    {
        if (path != TextSource.Input)
        {
            using TextSource source = TextSource.Open(path, run.Typed.GetValue(Encoding), takesEncoding: true);
        }

        return Failure.Usage(
            run.Typed.GetValue(Format) is { } typed
                ? $"--format: expected csv, tsv, copy, jsonl or sql, found '{typed}'"
                : $"can't detect the format of '{path}': specify --format csv, tsv, copy, jsonl or sql"
        );
    }

    private static long Count(Invocation run, Option<string?> flag, string expected) =>
        run.Typed.GetValue(flag) is not { } typed ? 0
        : long.TryParse(
            typed.Replace(",", "", StringComparison.Ordinal),
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out long count
        )
            ? count
        : throw Failure.Usage($"{flag.Name}: expected {expected}, found '{typed}'");

    private static async Task<int> ImportSqlAsync(
        Invocation run,
        Connection connection,
        TextSource source,
        long skip,
        CancellationToken cancellation
    )
    {
        SqlPlan plan;
        try
        {
            plan = SqlPlan.Read(source, skip, run.Typed.GetValue(SplitTransactions));
        }
        catch (Exception exception) when (exception is FormatException or IOException or DecoderFallbackException)
        {
            throw source.Unreadable(exception);
        }

        long total = plan.Total;
        plan.Notes.ForEach(run.Warn);
        await ScriptNeeds.WarnAsync(run, connection, plan.Definitions, cancellation);
        string readAs = source.IsUtf8 ? "" : $"read as {source.EncodingName}\n";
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

        if (await TrySendAsync(run, connection, source, plan, cancellation))
        {
            return 0;
        }

        var import = new ImportRun(run, connection, ImportRun.StatementNoun, ResumeCommand(run, source.Path, null));
        await import.SendAsync(plan.ReadSteps(source), skip, null, total, cancellation);
        await ReportAsync(
            run,
            "Imported",
            source.Path,
            null,
            import.Done,
            import,
            $"ran {Words.Count(import.Done - skip, "statement")} from {source.Path} in "
                + $"{Words.Count(import.Requests, "request")}\n"
        );
        return 0;
    }

    // Sends the whole file as one write. Returns false to use batches, which a plan may also allow if that write is
    // too expensive, or a member isn't upgraded yet. That is the case for a dump, which only creates tables and rows.
    private static async Task<bool> TrySendAsync(
        Invocation run,
        Connection connection,
        TextSource source,
        SqlPlan plan,
        CancellationToken cancellation
    )
    {
        if (plan.Unit is not { } unit)
        {
            return false;
        }

        long total = plan.Total;
        ulong index;
        try
        {
            index = await unit.SendAsync(run, connection, source, cancellation);
        }
        catch (FailureException exception) when (SqlUnit.MayFitInBatches(exception.Failure))
        {
            return plan.AllowsBatches ? false : throw new FailureException(plan.Explain(exception.Failure));
        }

        await ImportStatistics.UpdateAsync(run, connection, total, cancellation);
        var keys = new Checks();
        if (unit.SkipsForeignKeys)
        {
            await ForeignKeyChecks.AddAsync(keys, run, connection, run.LongTimeout, cancellation);
        }

        if (!run.IsJson && keys.Problems.Any())
        {
            await run.Terminal.PrintErrorAsync(
                "warning: the file ran with foreign keys off; "
                    + $"run graft doctor{run.Selection.Suffix}{run.Seeds.CommandSuffix} for advice\n"
                    + string.Concat(keys.Problems.Select(static problem => $"  {problem}\n"))
            );
        }

        await run.Terminal.PrintAsync(
            run.IsJson ? JsonText.OfKind("Imported", json =>
                {
                    json.WriteString("file", source.Path);
                    json.WriteNumber("statements", total);
                    json.WriteNumber("requests", 1);
                    json.WriteNumber("index", index);
                    if (unit.SkipsForeignKeys)
                    {
                        keys.WriteJson(json);
                    }
                })
            : run.IsQuiet ? ""
            : $"ran {Words.Count(total, "statement")} from {source.Path} in 1 request\n"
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
        if (format != ImportFormat.JsonLines && run.Typed.GetValue(RowsPath) is not null)
        {
            throw Failure.Usage($"{RowsPath.Name} applies only to JSON files");
        }

        string table = run.Typed.GetValue(Table)
            ?? (
                source.Path == TextSource.Input
                    ? throw Failure.Usage(
                        "a table name is required when importing from standard input",
                        "graft import - TABLE --format csv"
                    )
                    : System.IO.Path.GetFileNameWithoutExtension(WithoutGzipSuffix(source.Path))
            );
        Dictionary<string, string> types = ReadTypes(run);
        TableColumn[] existingColumns = ImportTarget.WithTypes(
            table,
            await ColumnsOfAsync(run, connection, table, cancellation),
            types
        );
        var file = RowFile.Read(source, format, ReadOptions(run, usualSeparator, existingColumns));
        var target = ImportTarget.Of(file, table, existingColumns, types);
        string plan = Describe(file, source.Path, target);
        string[] notes = [.. file.Notes, .. target.Notes];
        if (run.IsQuiet)
        {
            // Otherwise, these are printed as part of the plan.
            foreach (string warning in file.Notes.Concat(target.Warnings))
            {
                run.Warn($"warning: {warning}");
            }
        }

        if (run.Typed.GetValue(DryRun))
        {
            await ReportAsync(
                run,
                "ImportPlan",
                source.Path,
                table,
                file.Rows,
                null,
                $"{plan}nothing was changed\n",
                notes
            );
            return 0;
        }

        run.Inform(plan.TrimEnd());
        bool isPlain = await IsPlainAsync(run, connection, target, cancellation);
        var insert = new RowInsert(target, convertsIntegers: isPlain);
        IEnumerable<ImportStep> steps = file.ReadRows().Select(insert.StepOf);
        var import = new ImportRun(run, connection, "row", ResumeCommand(run, source.Path, table))
        {
            Rows = isPlain ? insert : null,
        };
        await import.SendAsync(steps, skip, target.Make, file.Rows, cancellation);
        await ReportAsync(
            run,
            "Imported",
            source.Path,
            table,
            import.Done,
            import,
            $"{Words.Count(import.Done - skip, "row")} imported into {table} in "
                + $"{Words.Count(import.Requests, "request")}\n",
            notes
        );
        return 0;
    }

    private static ImportOptions ReadOptions(
        Invocation run,
        char usualSeparator,
        IReadOnlyList<TableColumn> existingColumns
    )
    {
        bool hasNames = run.Typed.GetValue(Header);
        if (hasNames && !run.HasHeader)
        {
            throw Failure.Usage("--header and --no-header can't be used together");
        }

        return new ImportOptions
        {
            Separator = run.Typed.GetValue(Separator) switch
            {
                null => null,
                "tab" or "\\t" or "\t" => '\t',
                [var separator] and not ("\"" or "\n" or "\r") => separator,
                var other => throw Failure.Usage(
                    $"--separator: expected a single character or the word tab, found '{other}'"
                ),
            },
            UsualSeparator = usualSeparator,
            HasQuotes = !run.Typed.GetValue(NoQuotes),
            SkippedLines = Count(run, SkipLines, "a number of lines"),
            HasNames =
                hasNames ? true
                : run.HasHeader ? null
                : false,
            Names = (run.Typed.GetValue(Names) ?? "").Split(
                ',',
                StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries
            ),
            Nulls = run.Typed.GetValue(Nulls) ?? [],
            HasDecimalComma = run.Typed.GetValue(Decimal) switch
            {
                null => null,
                "point" or "." => false,
                "comma" or "," => true,
                var other => throw Failure.Usage($"--decimal: expected point or comma, found '{other}'"),
            },
            AllowsRounding = run.Typed.GetValue(Round),
            AllowsShortRows = run.Typed.GetValue(ShortRows),
            SkipsExtraLines = run.Typed.GetValue(Extra) switch
            {
                null => null,
                "skip" => true,
                "keep" => false,
                var other => throw Failure.Usage($"{Extra.Name}: expected skip or keep, found '{other}'"),
            },
            AllowsMultiline = run.Typed.GetValue(Multiline),
            KeepsEmptyRows = run.Typed.GetValue(EmptyRows),
            RowsPath = run.Typed.GetValue(RowsPath),
            ExistingColumns = existingColumns,
        };
    }

    private static Dictionary<string, string> ReadTypes(Invocation run) =>
        (run.Typed.GetValue(Types) ?? [])
            .Select(static typed =>
                typed.LastIndexOf('=') is > 0 and var equals
                && typed[(equals + 1)..].ToUpperInvariant() is "TEXT" or "INTEGER" or "REAL" or "NUMERIC" or "BLOB"
                    ? (Column: typed[..equals], Type: typed[(equals + 1)..].ToUpperInvariant())
                    : throw Failure.Usage(
                        $"--type: expected COLUMN=TYPE, such as price=REAL, where TYPE is TEXT, INTEGER, REAL, "
                            + $"NUMERIC or BLOB, found '{typed}'"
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
                    new Option[]
                    {
                        Format,
                        Encoding,
                        Separator,
                        Header,
                        Names,
                        Types,
                        Nulls,
                        Decimal,
                        Round,
                        ShortRows,
                        Extra,
                        Multiline,
                        EmptyRows,
                        RowsPath,
                        NoQuotes,
                        SkipLines,
                        SplitTransactions,
                        EncryptionFlags.Key,
                    }.SelectMany(option =>
                        run.Typed.GetResult(option) is { Implicit: false } result
                            ? result
                                .Tokens.Select(static token => ShellWord.Of(token.Value))
                                .SelectMany(value => new[] { option.Name, value })
                                .DefaultIfEmpty(option.Name)
                            : []
                    )
                )
                .Concat(run.HasHeader ? [] : ["--no-header"])
        );

    private static async Task<TableColumn[]> ColumnsOfAsync(
        Invocation run,
        Connection connection,
        string table,
        CancellationToken cancellation
    )
    {
        SqlAnswer response = await QueryAsync(run, connection, TableColumn.Query(table), cancellation);
        TableColumn[] columns = response.FirstFailure is { } failure
            ? throw new FailureException(FailureMap.OfSql(failure, "", Outcome.NotApplied))
            : TableColumn.ReadAll(response);

        // An account that may not read the definition can still use --type.
        return
            TableColumn.HasHidden(response)
            && (await QueryAsync(run, connection, VectorTable.Query(table), cancellation)).Results
                is [SqlRows { Count: 1 } rows]
            ? VectorTable.WithTypes(columns, rows[0][0].Text)
            : columns;
    }

    // Returns whether a statement may insert several rows. SQLite journals each page that such a statement changes.
    // With an index, that is a page for almost every row, which costs more than the statements that it saves. A trigger
    // or default could notice that sqlite_sequence and total_changes() are updated only after the statement. In the
    // shell's transaction, a failed request can't be repeated row by row, because the error may have ended it.
    private static async Task<bool> IsPlainAsync(
        Invocation run,
        Connection connection,
        ImportTarget target,
        CancellationToken cancellation
    )
    {
        SqlValue table = SqlValue.FromText(target.Table);
        string obstacles =
            $"SELECT 1 FROM temp.pragma_index_list({table}) UNION ALL SELECT 1 FROM sqlite_master "
            + $"WHERE tbl_name = {table} COLLATE NOCASE AND (type = 'trigger' OR sql LIKE '%changes%')";
        return run.Terminal.Transaction is null
            && (
                target.IsNew
                || (await QueryAsync(run, connection, obstacles, cancellation)).Results is [SqlRows { Count: 0 }]
            );
    }

    private static async Task<SqlAnswer> QueryAsync(
        Invocation run,
        Connection connection,
        string sql,
        CancellationToken cancellation
    )
    {
        var query = new SqlQuery([new SqlStatement(sql)]) { TimeMax = run.Timeout };
        return run.Terminal.Transaction is { } transaction
            ? await transaction(query.Statements, cancellation)
            : await connection.CallAsync(
                CallKind.Read,
                async (client, cancel) =>
                    SqlWire.DecodeAnswer(
                        (await client.QueryAsync(SqlWire.Encode(query), default, default, cancel)).Answer
                    ),
                cancellation
            );
    }

    private static string Describe(RowFile file, string path, ImportTarget target)
    {
        var text = new StringBuilder(
            $"{path}: {Words.Count(file.Rows, "row")}, "
                + $"{Words.Count(file.Columns.Count, "column")}{(file.HasNames ? "" : ", no header")}\n"
        );
        text.Append($"read as: {file.ReadAs}\n");
        text.Append(target.IsNew ? $"new table {target.Table}:\n" : $"existing table {target.Table}:\n");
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
        string text,
        string[]? notes = null
    ) =>
        run.Terminal.PrintAsync(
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

                    if (notes is [_, ..])
                    {
                        json.WriteStartArray("notes");
                        Array.ForEach(notes, json.WriteStringValue);
                        json.WriteEndArray();
                    }
                })
        );
}
