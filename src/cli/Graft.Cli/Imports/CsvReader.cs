using System.Text;

namespace Graft.Cli;

/// <summary>
/// Reads RFC 4180 CSV with any separator and line ending. Existing libraries keep or drop a misplaced quote silently,
/// and don't distinguish an empty cell from a quoted empty string. This reader reports the line number of a misplaced
/// quote, and returns null for an unquoted empty cell.
/// </summary>
internal sealed class CsvReader(TextReader input, CsvShape shape)
{
    /// <summary>The maximum number of cells in a record. Spreadsheets can write 16,384, most of them empty.</summary>
    internal const int CellsMax = 100_000;

    /// <summary>The maximum number of characters in a record. Rows are limited to 64 MiB.</summary>
    internal const int RecordLengthMax = 64 << 20;

    private readonly StringBuilder _cell = new();
    private int _recordLength;

    /// <summary>The one-based line number on which the last record started.</summary>
    internal long Line { get; private set; }

    /// <summary>Whether every separator that precedes an unquoted cell is followed by a space.</summary>
    internal bool IsSpaced => HasSpacedSeparator && !HasBareSeparator;

    private bool HasSpacedSeparator { get; set; }

    private bool HasBareSeparator { get; set; }

    private long Lines { get; set; } = 1;

    /// <summary>Skips lines that are not part of the table.</summary>
    internal void SkipLines(long count)
    {
        for (; count > 0 && input.Peek() >= 0; count--)
        {
            while (input.Peek() is not (< 0 or '\r' or '\n'))
            {
                _ = input.Read();
            }

            TakeLineEnd();
        }
    }

    /// <summary>Reads the next line if it is empty.</summary>
    internal bool TryReadEmptyLine()
    {
        if (input.Peek() is not ('\r' or '\n'))
        {
            return false;
        }

        Line = Lines;
        TakeLineEnd();
        return true;
    }

    /// <summary>Reads the next record, skipping empty lines. An unquoted empty cell is returned as null.</summary>
    /// <returns>Null at the end of the input.</returns>
    /// <exception cref="FormatException">
    /// A quote is misplaced, or the record is too large. The message includes the line number.
    /// </exception>
    internal string?[]? Read()
    {
        while (!shape.HasEscapes && input.Peek() is '\r' or '\n')
        {
            TakeLineEnd();
        }

        return input.Peek() < 0 ? null
            : shape.HasEscapes ? ReadEscaped()
            : ReadRecord();
    }

    // An empty cell is an empty string, and so an empty line is a record.
    private string?[]? ReadEscaped()
    {
        string?[] cells = ReadRecord();
        if (cells is not [CopyText.End])
        {
            return [.. cells.Select(cell => CopyText.Unescape(cell ?? "", shape.Separator, Line))];
        }

        while (TryReadEmptyLine()) { }

        return input.Peek() < 0
            ? null
            : throw new FormatException(
                $"line {Words.Number(Lines)} follows the end marker {CopyText.End}; put each table in its own file"
            );
    }

    private string?[] ReadRecord()
    {
        (Line, _recordLength) = (Lines, 0);
        var cells = new List<string?>();
        while (true)
        {
            if (cells.Count == CellsMax)
            {
                throw new FormatException(
                    $"line {Words.Number(Line)} has more than {Words.Number(CellsMax)} cells; check --separator"
                );
            }

            cells.Add(ReadCell());
            int next = input.Peek();
            if (next == shape.Separator)
            {
                _ = input.Read();
                TakeSpace();
                continue;
            }

            if (next >= 0)
            {
                TakeLineEnd();
            }

            return [.. cells];
        }
    }

    private string? ReadCell()
    {
        _cell.Clear();
        bool isQuoted = shape.HasQuotes && input.Peek() == '"';
        if (isQuoted)
        {
            _ = input.Read();
            ReadQuoted();
        }

        while (input.Peek() is var next && next >= 0 && next != shape.Separator && next is not ('\r' or '\n'))
        {
            if (!isQuoted)
            {
                Append((char)next);
            }
            else if (next != ' ')
            {
                throw Misplaced();
            }

            _ = input.Read();
            if (shape.HasEscapes && next == '\\' && input.Peek() >= 0)
            {
                Append((char)input.Read());
            }
        }

        return _cell.Length > 0 || isQuoted ? _cell.ToString() : null;
    }

    private void ReadQuoted()
    {
        while (true)
        {
            int read = input.Read();
            switch (read)
            {
                case < 0:
                    throw new FormatException(
                        $"line {Words.Number(Line)}: unterminated quoted cell; use --no-quotes to treat quotes as text"
                    );
                case '"' when input.Peek() == '"':
                    _ = input.Read();
                    Append('"');
                    break;
                case '"':
                    return;
                default:
                    Lines += read == '\n' || (read == '\r' && input.Peek() != '\n') ? 1 : 0;
                    Append((char)read);
                    break;
            }
        }
    }

    private void Append(char character)
    {
        if (++_recordLength > RecordLengthMax)
        {
            throw new FormatException(
                $"line {Words.Number(Line)}: the record exceeds the row size limit of {RecordLengthMax >> 20} MiB; "
                    + $"check for an unterminated quote"
            );
        }

        _cell.Append(character);
    }

    private FormatException Misplaced() =>
        new(
            $"line {Words.Number(Line)}: unexpected text after the closing quote of a cell; "
                + $"quotes inside a cell must be doubled, or use --no-quotes to treat quotes as text"
        );

    private void TakeSpace()
    {
        bool isSpace = input.Peek() == ' ';
        HasSpacedSeparator |= isSpace;
        HasBareSeparator |= input.Peek() is not (' ' or '"' or '\r' or '\n' or < 0);
        if (isSpace && shape.SkipsSpace)
        {
            _ = input.Read();
        }
    }

    private void TakeLineEnd()
    {
        if (input.Read() == '\r' && input.Peek() == '\n')
        {
            _ = input.Read();
        }

        Lines++;
    }
}
