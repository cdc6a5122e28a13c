using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// Infers a column's type. Chooses a type that preserves every value as written, or a numeric type if all decimals have
/// the same number of places, as prices do.
/// </summary>
/// <param name="hasDecimalComma">Whether to treat a comma as the decimal separator.</param>
internal sealed class ColumnGuess(bool hasDecimalComma = false)
{
    // A REAL preserves any number with up to this many digits.
    private const int LongestExact = 15;

    private bool _hasInteger;
    private bool _hasFraction;
    private bool _hasWholeReal;
    private bool _hasWords;
    private bool _hasEmptyText;
    private bool _isNumeric = true;
    private bool _hasTypedNumber;
    private bool _hasTypedText;
    private bool _hasComma;
    private bool _couldBeVersions = true;
    private string? _version;
    private string? _next;

    // The number of decimal places shared by all values that have any, or -1 if the values differ.
    private int _decimals;

    /// <summary>
    /// INTEGER, REAL, NUMERIC or TEXT. Empty if the column has no values, or if the file's own types are mixed.
    /// </summary>
    internal string Type
    {
        get
        {
            if (_hasTypedNumber || _hasTypedText)
            {
                return _hasTypedNumber && (_hasTypedText || (_hasInteger && (_hasFraction || _hasWholeReal))) ? ""
                    : _hasTypedText ? "TEXT"
                    : _hasInteger ? "INTEGER"
                    : "REAL";
            }

            bool hasReal = _hasFraction || _hasWholeReal;
            return _hasWords || (_hasInteger && _hasWholeReal)
                ? _decimals <= 0 || Rounded is not null
                    ? "TEXT"
                    : RoundedAsReal is null
                        ? "REAL"
                        : "NUMERIC"
                : _hasInteger && hasReal
                    ? "NUMERIC"
                    : hasReal
                        ? "REAL"
                        : _hasInteger
                            ? "INTEGER"
                            : _hasEmptyText
                                ? "TEXT"
                                : "";
        }
    }

    /// <summary>A value that looks numeric but would change if stored as a number, or null if there is none.</summary>
    internal string? Kept { get; private set; }

    /// <summary>
    /// A value such as 1,234 that looks like a number but that SQLite can't parse because of the comma, or null if
    /// there is none.
    /// </summary>
    internal string? Unread { get; private set; }

    /// <summary>
    /// The first two distinct decimal values if all decimal values could be version numbers, otherwise null.
    /// </summary>
    internal (string First, string Second)? Versions =>
        _couldBeVersions && _version is { } first ? (first, _next ?? first) : null;

    /// <summary>Whether all values are numbers and some use a decimal comma where SQLite expects a point.</summary>
    internal bool HasDecimalComma => _hasComma && hasDecimalComma && Type is "REAL" or "NUMERIC";

    /// <summary>Whether all values seen so far look like numbers.</summary>
    internal bool IsNumeric => _isNumeric && !(_hasEmptyText && !_hasInteger && !_hasFraction && !_hasWholeReal);

    /// <summary>
    /// Whether all values are numbers except for quoted empty cells. Tools that quote every cell have no other way to
    /// represent a missing value.
    /// </summary>
    internal bool IsEmptyForNull => _hasEmptyText && Type is ("INTEGER" or "REAL" or "NUMERIC");

    internal bool HasValues { get; private set; }

    /// <summary>Whether all values seen so far are years.</summary>
    internal bool HasYearsOnly { get; private set; } = true;

    /// <summary>
    /// A value that an INTEGER or NUMERIC column would round, and the line number, or null if there is none.
    /// </summary>
    internal (string Text, long Line)? Rounded { get; private set; }

    /// <summary>A value that a REAL column would round, and the line number, or null if there is none.</summary>
    internal (string Text, long Line)? RoundedAsReal { get; private set; }

    /// <summary>Adds a CSV cell, which carries no type information.</summary>
    internal void Add(string? text, long line)
    {
        if (text is null)
        {
            return;
        }

        HasValues = true;
        if (text.Length == 0)
        {
            _hasEmptyText = true;
            return;
        }

        HasYearsOnly &= HeaderGuess.IsYear(text);
        string written = text;
        if (hasDecimalComma)
        {
            // If the value also has a point, one of the two is a thousands separator, which is not supported.
            text = text.Contains('.', StringComparison.Ordinal) ? $"{text}," : text.Replace(',', '.');
            bool isChanged = NumberText.CountDecimals(text) > 0;
            _hasComma |= isChanged;
            Kept ??= isChanged ? written : null;
        }

        RecordDecimals(text, written);
        if (text.Length > LongestExact && NumberText.IsNumber(text))
        {
            Rounded ??= NumberText.IsRounded(text, isReal: false) ? (written, line) : null;
            RoundedAsReal ??= NumberText.IsRounded(text, isReal: true) ? (written, line) : null;
        }

        if (NumberText.IsInteger(text))
        {
            _hasInteger = true;
        }
        else if (NumberText.IsReal(text))
        {
            _hasWholeReal |= NumberText.IsWhole(text);
            _hasFraction |= !NumberText.IsWhole(text);
        }
        else
        {
            _hasWords = true;
            Kept ??= NumberText.IsNumber(text) ? written : null;
            bool looksLikeNumber = NumberText.LooksLikeNumber(written);
            Unread ??= looksLikeNumber && written.Contains(',', StringComparison.Ordinal) ? written : null;
            _isNumeric &= looksLikeNumber;
        }
    }

    private void RecordDecimals(string text, string written)
    {
        int decimals = NumberText.CountDecimals(text);
        if (decimals == 0 || _decimals < 0)
        {
            return;
        }

        _decimals = _decimals == 0 || _decimals == decimals ? decimals : -1;
        _couldBeVersions &= NumberText.CouldBeVersion(written);
        _next ??= _version is null || _version == written ? null : written;
        _version ??= written;
    }

    /// <summary>Adds a JSON value, whose type is explicit.</summary>
    internal void Add(SqlValue value)
    {
        HasValues |= !value.IsNull;
        _hasInteger |= value.Kind == SqlValueKind.Integer;
        _hasFraction |= value.Kind == SqlValueKind.Real;
        _hasTypedNumber |= value.Kind is SqlValueKind.Integer or SqlValueKind.Real;
        _hasTypedText |= value.Kind is SqlValueKind.Text or SqlValueKind.Blob;
    }
}
