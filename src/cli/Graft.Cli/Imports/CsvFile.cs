using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>A file of CSV or other delimiter-separated rows.</summary>
internal sealed class CsvFile : RowFile
{
    private const int SampledRecords = 500;
    private readonly ImportOptions _options;
    private readonly CsvShape _shape;
    private readonly long _skippedLines;
    private bool[] _isLeftOut = [];
    private bool[] _isEmptyForNull = [];
    private bool _keepsEmptyRows;
    private int _width;
    private bool _isSingleColumn;
    private long _emptyRows;
    private long _headerLine;
    private string?[]? _header;
    private (long Line, string?[] Cells)? _secondHeader;

    internal CsvFile(TextSource source, ImportOptions options, bool isCopy)
        : base(source)
    {
        _options = options;
        _skippedLines = options.SkippedLines;
        char? separator = options.Separator;

        // Excel's separator directive, such as "sep=;".
        if (
            FirstLine(source, _skippedLines) is { Length: 5 } line
            && line.StartsWith("sep=", StringComparison.OrdinalIgnoreCase)
        )
        {
            separator ??= line[4];
            _skippedLines++;
        }

        var copy = new CsvShape(separator ?? '\t', HasQuotes: false);
        _shape =
            isCopy || ((separator ?? options.UsualSeparator) == '\t' && CopyText.IsFormatOf(source, options, copy))
                ? copy with
                {
                    HasEscapes = true,
                }
            : options.ExistingColumns.Count > 0
            && CsvShapeGuess.OfTable(source, options, separator, _skippedLines) is { } fitting
                ? fitting
            : separator is { } known ? CsvShapeGuess.With(source, known, options.HasQuotes, _skippedLines)
            : CsvShapeGuess.Find(source, options.UsualSeparator, options.HasQuotes, _skippedLines);
        _width = options is { ExistingColumns.Count: 1, HasNames: false } ? 1 : 0;
    }

    internal override string ReadAs =>
        (_shape.HasEscapes ? "the text format of PostgreSQL's COPY" : $"CSV separated by {_shape.Name}")
        + $", {Source.EncodingName}, {(HasNames ? "with a header row" : "no header row")}";

    internal override IEnumerable<ImportRow> ReadRows() =>
        ReadData(NewLineCheck()).Select(row => new ImportRow(row.Line, ValuesOf(row.Cells)));

    private protected override void Survey()
    {
        string?[] first = FindNames();
        TableColumn?[] targets = _options.ColumnsOf(first, HasNames);
        _isSingleColumn = first.Length == 1 && !_shape.HasEscapes;

        // The file may be an export of the table, in which a row of NULLs looks like an empty row.
        _keepsEmptyRows =
            _options.KeepsEmptyRows
            || (_isSingleColumn && _options.AllowsShortRows)
            || (
                Array.TrueForAll(targets, static target => target is { IsRequired: false })
                && _options.ExistingColumns.All(column => column.IsGenerated || Array.IndexOf(targets, column) >= 0)
            );

        // A header with the names of the table's columns can't be a title.
        if (_header is not null && !_options.AreColumnNames(_header))
        {
            _secondHeader = ExtraLines.FindSecond(
                ReadData(NewLineCheck())
                    .Take(SampledRecords)
                    .Select(row => (row.Line, Array.ConvertAll(row.Cells, ValueOf)))
            );
        }

        ExtraLines? extra = NewLineCheck();
        ColumnGuess[] guesses = [.. first.Select(_ => new ColumnGuess { AllowsRounding = _options.AllowsRounding })];
        var widths = new RowWidths(first.Length, HasNames, _options.AllowsShortRows);
        bool hasCopyNull = false;
        foreach ((long line, string?[] cells) in ReadData(extra))
        {
            if (!_options.AllowsMultiline)
            {
                StrayQuote.Check(line, cells, _shape, first.Length);
            }

            widths.Add(line, cells);
            for (int column = 0; column < cells.Length; column++)
            {
                guesses[column].Add(ValueOf(cells[column]), line);
                hasCopyNull |= cells[column] == CopyText.Null;
            }

            Rows++;
        }

        if (_emptyRows > 0)
        {
            Notes.Add(
                $"{Words.Count(_emptyRows, "empty row")} {(_emptyRows == 1 ? "is" : "are")} "
                    + (_keepsEmptyRows ? "imported as NULL" : "skipped; use --keep-empty-rows to import each as NULL")
            );
        }

        if (hasCopyNull && _shape is { Separator: '\t', HasEscapes: false })
        {
            Notes.Add($"the file contains {CopyText.Null}; if PostgreSQL's COPY wrote it, use --format copy");
        }

        if (extra is { Skipped: > 0 })
        {
            Notes.Add(
                $"{Words.Count(extra.Skipped, "extra line")} {(extra.Skipped == 1 ? "is" : "are")} skipped, "
                    + $"starting with line {Words.Number(extra.FirstSkipped)}"
            );
        }

        if (widths.Finish() is { } shortRows)
        {
            Notes.Add(shortRows);
        }

        bool?[] proven =
        [
            .. guesses
                .Where((_, column) => MayBeNumeric(column))
                .Select(static guess => guess.ProvenComma)
                .Where(static each => each is not null)
                .Distinct(),
        ];
        foreach (ColumnGuess guess in guesses)
        {
            guess.ChooseDecimal(_options.HasDecimalComma, proven is [var only] ? only : null, _shape.Separator);
        }

        _isEmptyForNull = [.. guesses.Select((guess, column) => guess.IsEmptyForNull && MayBeNumeric(column))];
        NameColumns(first, guesses);

        bool MayBeNumeric(int column) => targets[column] is not { IsNumeric: false };
    }

    private string? ValueOf(string? cell) => cell is not null && _options.IsNull(cell) ? null : cell;

    private SqlValue[] ValuesOf(string?[] cells)
    {
        var values = new SqlValue[Columns.Count];
        int at = 0;
        for (int column = 0; column < cells.Length; column++)
        {
            if (!_isLeftOut[column])
            {
                values[at++] =
                    ValueOf(cells[column]) is not { } text || (text.Length == 0 && _isEmptyForNull[column])
                        ? SqlValue.Null
                        : Texts.Add(text);
            }
        }

        return values;
    }

    // Returns the column names. Unnamed columns have a null or empty name.
    private string?[] FindNames()
    {
        using StreamReader text = Source.OpenText();
        CsvReader reader = Open(text);

        // In the export of a single column without a header, every line may be an empty one that stands for NULL.
        bool startsWithNull =
            _width == 1 && _options.ExistingColumns is [{ IsRequired: false }] && reader.TryReadEmptyLine();
        string?[]? first = startsWithNull ? new string?[1] : ReadRecord(reader);
        if (first is null)
        {
            // Without a header, the export of an empty table is an empty file.
            return _options.ExistingColumns.Count > 0 && !(_options.HasNames ?? !_shape.HasEscapes)
                ? new string?[_options.ExistingColumns.Count]
                : throw new FormatException(EmptyFileMessage);
        }

        _headerLine = reader.Line;
        if (_options.HasNames is { } hasHeader)
        {
            HasNames = hasHeader;
        }
        else if (_shape.HasEscapes)
        {
            HasNames = _options.AreColumnNames(first);
        }
        else
        {
            ColumnGuess[] rest = [.. first.Select(static _ => new ColumnGuess())];
            string?[]? second = null;
            for (int record = 0; record < SampledRecords && ReadRecord(reader) is { } cells; record++)
            {
                // A repeated header says nothing about the types of the columns.
                if (cells.AsSpan().SequenceEqual(first) && second is not null)
                {
                    continue;
                }

                second ??= cells;
                for (int column = 0; column < Math.Min(first.Length, cells.Length); column++)
                {
                    rest[column].Add(ValueOf(cells[column]), reader.Line);
                }
            }

            HasNames = HeaderGuess.HasNames(
                _headerLine,
                [.. first.Select(ValueOf)],
                second ?? [],
                rest,
                [.. _options.ExistingColumns.Select(static column => column.Name)],
                _options.SkippedLines > 0
            );
        }

        _header = HasNames ? first : null;
        if (!HasNames && _options.AllowsShortRows)
        {
            first = new string?[ReadAll().Max(static row => row.Cells.Length)];
        }

        string?[] names = HasNames
            ? [.. first.Select(cell => _options.Find(cell) is null ? cell?.Trim() : cell)]
            : new string?[first.Length];
        if (_options.Names.Count > 0)
        {
            names =
                _options.Names.Count == first.Length
                    ? [.. _options.Names]
                    : throw new FormatException(
                        $"--names lists {Words.Count(_options.Names.Count, "name")}, but the file has "
                            + $"{Words.Count(first.Length, "column")}"
                    );
        }

        return names;
    }

    private void NameColumns(string?[] names, ColumnGuess[] guesses)
    {
        // Unnamed columns suggest a title above the table, or headings for groups of columns. A single one is common
        // for an index, which has names to its right.
        int unnamed = names.Where((name, column) => string.IsNullOrEmpty(name) && guesses[column].HasValues).Count();
        bool isTitle = unnamed > 1 || (unnamed == 1 && names.Skip(1).All(string.IsNullOrEmpty) && names.Length > 1);
        if (HasNames && _options.HasNames is null && isTitle)
        {
            throw new FormatException(
                $"line {Words.Number(_headerLine)} has names for only {names.Length - unnamed} of {names.Length} "
                    + "columns; use --skip-lines if the header is further down, or --header to use this row anyway"
            );
        }

        _isLeftOut =
        [
            .. names.Select((name, column) => HasNames && string.IsNullOrEmpty(name) && !guesses[column].HasValues),
        ];
        var lastNumbers = new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase);
        for (int column = 0; column < names.Length; column++)
        {
            if (_isLeftOut[column])
            {
                Notes.Add($"column {column + 1} is skipped because it has no name and no values");
                continue;
            }

            string name = names[column] is { Length: > 0 } given ? given : $"c{column + 1}";
            string free = name;
            for (int number = lastNumbers.GetValueOrDefault(name, 1) + 1; IndexOfColumn(free) >= 0; number++)
            {
                (free, lastNumbers[name]) = ($"{name}_{number}", number);
            }

            if (HasNames && free != names[column])
            {
                Notes.Add(
                    name == free
                        ? $"column {column + 1} has no name and is imported as {free}"
                        : $"duplicate column {name} is imported as {free}"
                );
            }

            AddColumn(free, guesses[column]);
            if (_isEmptyForNull[column])
            {
                Notes.Add($"column {free} is numeric, so empty cells are imported as NULL, even if quoted");
            }
        }
    }

    private static string FirstLine(TextSource source, long skipped)
    {
        using StreamReader text = source.OpenText();
        var reader = new CsvReader(text, default);
        reader.SkipLines(skipped);

        // Only a line such as "sep=;" matters, and the real first line may be of any length.
        return reader.PeekLine(lengthMax: 8);
    }

    private CsvReader Open(StreamReader text)
    {
        var reader = new CsvReader(text, _shape);
        reader.SkipLines(_skippedLines);
        return reader;
    }

    // A whitespace-only line counts as empty, except in a single-column file, where such a line is a value.
    private string?[]? ReadRecord(CsvReader reader)
    {
        string?[]? cells = reader.Read();
        while (cells is [{ } only] && _width != 1 && !_shape.HasEscapes && string.IsNullOrWhiteSpace(only))
        {
            cells = reader.Read();
        }

        _width = _width == 0 ? cells?.Length ?? 0 : _width;
        return cells;
    }

    private IEnumerable<(long Line, string?[] Cells)> ReadData(ExtraLines? extra) =>
        extra?.Filter(ReadWithoutEmpty()) ?? ReadWithoutEmpty();

    // Spreadsheets export empty rows that once had content, or that separate groups.
    private IEnumerable<(long Line, string?[] Cells)> ReadWithoutEmpty()
    {
        _emptyRows = 0;
        foreach ((long line, string?[] cells) in ReadAll())
        {
            bool isEmpty = !_shape.HasEscapes && Array.TrueForAll(cells, static cell => cell is null);
            _emptyRows += isEmpty ? 1 : 0;
            if (!isEmpty || _keepsEmptyRows)
            {
                yield return (line, cells);
            }
        }
    }

    // COPY writes nothing but rows, and a header only on request.
    private ExtraLines? NewLineCheck() =>
        _header is null || _shape.HasEscapes ? null : new ExtraLines(_header, _secondHeader, _options.SkipsExtraLines);

    private IEnumerable<(long Line, string?[] Cells)> ReadAll()
    {
        using StreamReader text = Source.OpenText();
        CsvReader reader = Open(text);
        if (HasNames)
        {
            ReadRecord(reader);
        }

        while (true)
        {
            // With a single column, graft sql and sqlite3 write a NULL as an empty line.
            while (_isSingleColumn && reader.TryReadEmptyLine())
            {
                yield return (reader.Line, [null]);
            }

            if (ReadRecord(reader) is not { } cells)
            {
                yield break;
            }

            yield return (reader.Line, cells);
        }
    }
}
