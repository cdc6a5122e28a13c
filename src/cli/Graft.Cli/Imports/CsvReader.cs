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

    private const int BufferLength = 1 << 14;

    private readonly char[] _buffer = new char[BufferLength];
    private readonly StringBuilder _cell = new();
    private readonly List<string?> _cells = [];
    private int _start;
    private int _end;
    private int _recordLength;

    /// <summary>The one-based line number on which the last record started.</summary>
    internal long Line { get; private set; }

    /// <summary>Whether every separator that precedes an unquoted cell is followed by a space.</summary>
    internal bool IsSpaced => HasSpacedSeparator && !HasBareSeparator;

    private bool HasSpacedSeparator { get; set; }

    private bool HasBareSeparator { get; set; }

    private long Lines { get; set; } = 1;

    /// <summary>The unread characters in the buffer. Empty only at the end of the input.</summary>
    private ReadOnlySpan<char> Rest => Peek() < 0 ? [] : _buffer.AsSpan(_start, _end - _start);

    /// <summary>Skips lines that are not part of the table.</summary>
    internal void SkipLines(long count)
    {
        for (; count > 0 && Peek() >= 0; count--)
        {
            while (Peek() is not (< 0 or '\r' or '\n'))
            {
                _start++;
            }

            TakeLineEnd();
        }
    }

    /// <summary>Returns the start of the next line without consuming it.</summary>
    internal string PeekLine(int lengthMax)
    {
        _buffer.AsSpan(_start.._end).CopyTo(_buffer);
        (_start, _end) = (0, _end - _start);
        _end += input.ReadBlock(_buffer.AsSpan(_end));
        ReadOnlySpan<char> start = _buffer.AsSpan(0, Math.Min(_end, lengthMax));
        return new string(start.IndexOfAny('\r', '\n') is >= 0 and var end ? start[..end] : start);
    }

    /// <summary>Reads the next line if it is empty.</summary>
    internal bool TryReadEmptyLine()
    {
        if (Peek() is not ('\r' or '\n'))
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
        while (!shape.HasEscapes && Peek() is '\r' or '\n')
        {
            TakeLineEnd();
        }

        return Peek() < 0 ? null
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

        return Peek() < 0
            ? null
            : throw new FormatException(
                $"line {Words.Number(Lines)} follows the end marker {CopyText.End}; put each table in its own file"
            );
    }

    private string?[] ReadRecord()
    {
        (Line, _recordLength) = (Lines, 0);
        _cells.Clear();
        while (true)
        {
            if (_cells.Count == CellsMax)
            {
                throw new FormatException(
                    $"line {Words.Number(Line)} has more than {Words.Number(CellsMax)} cells; check --separator"
                );
            }

            _cells.Add(ReadCell());
            int next = Peek();
            if (next == shape.Separator)
            {
                _start++;
                TakeSpace();
                continue;
            }

            if (next >= 0)
            {
                TakeLineEnd();
            }

            return _cells.ToArray();
        }
    }

    private string? ReadCell()
    {
        if (!shape.HasQuotes || Peek() != '"')
        {
            return ReadUnquoted();
        }

        _start++;
        string cell = ReadQuoted();
        while (!IsEndOfCell(Peek()))
        {
            if (Take() != ' ')
            {
                throw Misplaced();
            }
        }

        return cell;
    }

    private string? ReadUnquoted()
    {
        while (true)
        {
            ReadOnlySpan<char> rest = Rest;
            int end = rest.IndexOfAny(shape.Separator, '\r', '\n');
            ReadOnlySpan<char> text = end < 0 ? rest : rest[..end];
            _start += text.Length;

            // A backslash makes the next character a part of the cell, unless it is itself escaped.
            if (shape.HasEscapes && (text.Length - text.TrimEnd('\\').Length) % 2 == 1)
            {
                Append(text);
                Append(Peek() < 0 ? [] : _buffer.AsSpan(_start++, 1));
            }
            else if (end < 0 && !rest.IsEmpty)
            {
                Append(text);
            }
            else
            {
                return text.IsEmpty && _cell.Length == 0 ? null : EndCell(text);
            }
        }
    }

    private string ReadQuoted()
    {
        while (true)
        {
            ReadOnlySpan<char> rest = Rest;
            if (rest.IsEmpty)
            {
                throw new FormatException(
                    $"line {Words.Number(Line)}: unterminated quoted cell; use --no-quotes to treat quotes as text"
                );
            }

            int end = rest.IndexOfAny('"', '\r', '\n');
            Append(end < 0 ? rest : rest[..end]);
            _start += end < 0 ? rest.Length : end;
            if (end < 0)
            {
                continue;
            }

            char special = (char)Take();
            if (special != '"')
            {
                Lines += special == '\n' || Peek() != '\n' ? 1 : 0;
            }
            else if (Peek() == '"')
            {
                _start++;
            }
            else
            {
                return EndCell([]);
            }

            Append([special]);
        }
    }

    private bool IsEndOfCell(int next) => next == shape.Separator || next is < 0 or '\r' or '\n';

    private int Peek()
    {
        if (_start == _end)
        {
            (_start, _end) = (0, input.Read(_buffer));
        }

        return _start < _end ? _buffer[_start] : -1;
    }

    private int Take() => Peek() < 0 ? -1 : _buffer[_start++];

    // Most cells are in one piece, and are copied only once.
    private string EndCell(ReadOnlySpan<char> last)
    {
        AddToRecord(last.Length);
        if (_cell.Length == 0)
        {
            return new string(last);
        }

        string cell = _cell.Append(last).ToString();
        _cell.Clear();
        return cell;
    }

    private void Append(ReadOnlySpan<char> text)
    {
        AddToRecord(text.Length);
        _cell.Append(text);
    }

    private void AddToRecord(int length)
    {
        _recordLength += length;
        if (_recordLength > RecordLengthMax)
        {
            throw new FormatException(
                $"line {Words.Number(Line)}: the record exceeds the row size limit of {RecordLengthMax >> 20} MiB; "
                    + $"check for an unterminated quote"
            );
        }
    }

    private FormatException Misplaced() =>
        new(
            $"line {Words.Number(Line)}: unexpected text after the closing quote of a cell; "
                + $"quotes inside a cell must be doubled, or use --no-quotes to treat quotes as text"
        );

    private void TakeSpace()
    {
        int next = Peek();
        bool isSpace = next == ' ';
        HasSpacedSeparator |= isSpace;
        HasBareSeparator |= next is not (' ' or '"' or '\r' or '\n' or < 0);
        if (isSpace && shape.SkipsSpace)
        {
            _start++;
        }
    }

    private void TakeLineEnd()
    {
        if (Take() == '\r' && Peek() == '\n')
        {
            _start++;
        }

        Lines++;
    }
}
