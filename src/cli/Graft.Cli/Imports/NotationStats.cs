namespace Graft.Cli;

/// <summary>Which notations of <see cref="WrittenValue"/> the text in a file's column uses.</summary>
internal sealed class NotationStats
{
    private bool _hasBackslash;
    private bool _couldBeEscaped = true;

    /// <summary>The first cell.</summary>
    internal FileCell? First { get; private set; }

    /// <summary>The first cell that isn't a blob in hexadecimal digits.</summary>
    internal FileCell? NonBlob { get; private set; }

    /// <summary>The first cell that is neither a boolean, a number nor a missing value.</summary>
    internal FileCell? NonBoolean { get; private set; }

    /// <summary>Whether a cell is a blob in hexadecimal digits.</summary>
    internal bool HasBlob { get; private set; }

    /// <summary>Whether all cells are in PostgreSQL's hex format.</summary>
    internal bool IsHexBytea { get; private set; } = true;

    /// <summary>Whether all cells are <c>Infinity</c>, <c>-Infinity</c> or <c>NaN</c>.</summary>
    internal bool IsNonFinite { get; private set; } = true;

    /// <summary>Whether all cells are in PostgreSQL's escape format, and at least one contains an escape.</summary>
    internal bool IsEscapedBytea => _couldBeEscaped && _hasBackslash;

    internal void Add(FileCell cell)
    {
        string text = cell.Text;
        bool isBlob = WrittenValue.IsBlob(text);
        bool hasBackslash = text.Contains('\\', StringComparison.Ordinal);
        First ??= cell;
        HasBlob |= isBlob;
        NonBlob ??= isBlob ? null : cell;
        NonBoolean ??=
            text.Length == 0
            || NumberText.LooksLikeNumber(text)
            || WrittenValue.Boolean(text) is not null
            || MissingValue.IsMarker(text)
                ? null
                : cell;
        IsHexBytea &= isBlob && hasBackslash;
        IsNonFinite &= WrittenValue.IsNonFinite(text);
        _hasBackslash |= hasBackslash;
        _couldBeEscaped =
            _couldBeEscaped
            && !isBlob
            && !text.AsSpan().ContainsAnyExceptInRange(' ', '~')
            && (!hasBackslash || WrittenValue.EscapedBytea(text) is not null);
    }
}
