namespace Graft.Cli;

/// <summary>What a column's cells have in common, if read as numbers with a given decimal separator.</summary>
/// <param name="hasDecimalComma">Whether a comma is the decimal separator.</param>
internal sealed class NumberStats(bool hasDecimalComma)
{
    /// <summary>A REAL preserves any number with up to this many digits.</summary>
    internal const int LongestExact = 15;

    private bool _hasInteger;
    private bool _hasFraction;
    private bool _hasRealNotation;
    private bool _isQuantity;
    private bool _couldBeVersions = true;
    private bool _hasTrailingZero;
    private string? _version;
    private string? _nextVersion;
    private FileCell? _code;
    private FileCell? _possibleCode;

    // The number of decimal places shared by all values that have any, or -1 if the values differ.
    private int _decimals;

    internal bool HasDecimalComma => hasDecimalComma;

    /// <summary>The number of cells that are numbers.</summary>
    internal long Numbers { get; private set; }

    /// <summary>The number of other cells.</summary>
    internal long Others { get; private set; }

    /// <summary>The first cell that isn't a number.</summary>
    internal FileCell? Other { get; private set; }

    /// <summary>The first cell that is neither a number nor an infinity.</summary>
    internal FileCell? OtherThanInfinity { get; private set; }

    /// <summary>The first number that reads back with other characters, such as 1.50 or 1,234.</summary>
    internal FileCell? Changed { get; private set; }

    /// <summary>The first number that contains a point or a comma.</summary>
    internal FileCell? Separated { get; private set; }

    /// <summary>The first integer whose only thousands separator could be a decimal separator, such as 1.234.</summary>
    internal FileCell? Thousands { get; private set; }

    /// <summary>Whether a number contains a comma.</summary>
    internal bool HasComma { get; private set; }

    /// <summary>Whether a number has both thousands separators and decimals.</summary>
    internal bool HasBothSeparators { get; private set; }

    /// <summary>The first number that an INTEGER or NUMERIC column would round.</summary>
    internal FileCell? Rounded { get; private set; }

    /// <summary>The first number that a REAL column would round.</summary>
    internal FileCell? RoundedAsReal { get; private set; }

    /// <summary>The first integer that a REAL column would round. Such an integer is usually an ID.</summary>
    internal FileCell? LongInteger { get; private set; }

    /// <summary>The first integer that every numeric column would round.</summary>
    internal FileCell? OversizedInteger { get; private set; }

    /// <summary>A cell that is probably an identifier, such as 007, or 1.10 next to 1.9.</summary>
    internal FileCell? Code =>
        _code
        ?? (_isQuantity ? null : _possibleCode)
        ?? (_couldBeVersions && _hasTrailingZero && _decimals < 0 ? Changed : null);

    /// <summary>The first two distinct decimal values if all could be version numbers, otherwise null.</summary>
    internal (string First, string Second)? Versions =>
        _couldBeVersions && !hasDecimalComma && _version is { } first ? (first, _nextVersion ?? first) : null;

    /// <summary>Whether <see cref="Versions"/> has only one distinct value so far.</summary>
    internal bool AwaitsNextVersion => _couldBeVersions && _version is not null && _nextVersion is null;

    /// <summary>The numeric type that suits the numbers.</summary>
    internal string Type =>
        !_hasFraction && !_hasRealNotation ? "INTEGER"
        : LongInteger is not null || (_hasInteger && !_hasRealNotation) ? "NUMERIC"
        : "REAL";

    /// <summary>Adds a cell that is neither empty nor a missing value.</summary>
    internal void Add(FileCell cell, WrittenNumber? parsed)
    {
        if (parsed is not { } number)
        {
            Others++;
            Other ??= cell;
            OtherThanInfinity ??= WrittenValue.Infinity(cell.Text) is null ? cell : null;
            return;
        }

        Numbers++;
        string text = number.Text;
        bool isExact = number.IsInteger ? NumberText.IsInteger(text) : NumberText.IsReal(text);
        Changed ??= isExact && text == cell.Text ? null : cell;
        Separated ??= cell.Text.AsSpan().ContainsAny('.', ',') ? cell : null;
        Thousands ??= number.IsInteger && cell.Text.AsSpan().Count(hasDecimalComma ? '.' : ',') == 1 ? cell : null;
        HasComma |= cell.Text.Contains(',', StringComparison.Ordinal);
        HasBothSeparators |= number is { IsGrouped: true, HasFraction: true };
        _code ??= number.Doubt == WrittenNumber.Resemblance.Code ? cell : null;
        _possibleCode ??= number.Doubt == WrittenNumber.Resemblance.PossibleCode ? cell : null;
        _isQuantity |= number.Doubt == WrittenNumber.Resemblance.None && (!number.IsInteger || text[0] == '-');
        _hasInteger |= number.IsInteger;
        if (!number.IsInteger)
        {
            _hasFraction = true;
            _hasRealNotation |= !isExact || NumberText.IsWhole(text);
            AddDecimals(text);
        }

        if (text.Length > LongestExact || number.HasExponent)
        {
            bool isRoundedAsReal = NumberText.IsRounded(text, isReal: true);
            bool isRounded = isRoundedAsReal && NumberText.IsRounded(text, isReal: false);
            Rounded ??= isRounded ? cell : null;
            OversizedInteger ??= isRounded && number.IsInteger ? cell : null;
            RoundedAsReal ??= isRoundedAsReal ? cell : null;
            LongInteger ??= isRoundedAsReal && number.IsInteger ? cell : null;
        }
    }

    /// <summary>Counts a cell that differs from an earlier one in nothing that this class records.</summary>
    internal void AddSimilar(bool isNumber)
    {
        Numbers += isNumber ? 1 : 0;
        Others += isNumber ? 0 : 1;
    }

    private void AddDecimals(string text)
    {
        int decimals = NumberText.CountDecimals(text);
        _couldBeVersions &= decimals > 0 && NumberText.CouldBeVersion(text);
        _hasTrailingZero |= decimals > 1 && text[^1] == '0';
        _decimals = _decimals == 0 || _decimals == decimals ? decimals : -1;
        _nextVersion ??= _version is null || _version == text ? null : text;
        _version ??= text;
    }
}
