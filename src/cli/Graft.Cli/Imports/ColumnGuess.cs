using System.Globalization;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// Infers a column's type. A column is numeric if each value is a number or a marker for a missing one, unless the
/// numbers look like identifiers or would be rounded.
/// </summary>
internal sealed class ColumnGuess
{
    // A REAL holds every integer up to this size exactly.
    private const long ExactMax = 1L << 53;

    private readonly NumberStats _typed = new(hasDecimalComma: false);
    private readonly NumberStats _withPoint = new(hasDecimalComma: false);
    private readonly NumberStats _withComma = new(hasDecimalComma: true);
    private readonly Dictionary<int, Readings> _forms = [];
    private bool _usesComma;
    private bool _hasAmbiguousPoint;
    private bool _hasEmptyText;
    private bool _looksNumeric = true;
    private bool _hasTypedInteger;
    private bool _hasTypedReal;
    private bool _hasTypedBlob;

    /// <summary>
    /// INTEGER, REAL, NUMERIC, TEXT or BLOB. Empty if the column has no values, or if the file's own types are mixed.
    /// </summary>
    internal string Type =>
        _hasTypedBlob ? (HasTypedNumbers || Notations.First is not null ? "" : "BLOB")
        : HasTypedNumbers
            ? TypedText is not null || (_hasTypedInteger && _hasTypedReal) ? ""
                : _hasTypedInteger ? "INTEGER"
                : "REAL"
        : !HasValues ? ""
        : Stats is { Numbers: > 0, Others: 0, Code: null }
        && (Stats.Rounded is null || AllowsRounding)
        && !(NeedsDecimalFlag && !_hasAmbiguousPoint)
            ? Stats.Type
        : "TEXT";

    /// <summary>The column's numbers, read with the decimal separator that was chosen.</summary>
    internal NumberStats Stats => _usesComma ? _withComma : _withPoint;

    /// <summary>The numbers that a numeric column may round. In JSON, these are strings and large integers.</summary>
    internal NumberStats Roundable => IsTyped ? _typed : Stats;

    internal NotationStats Notations { get; } = new();

    /// <summary>Whether the values come from JSON, which distinguishes text from numbers and booleans.</summary>
    internal bool IsTyped { get; private set; }

    /// <summary>Whether the column has values that only Graft writes, so that none is in another notation.</summary>
    internal bool IsFromGraft { get; set; }

    /// <summary>Whether a numeric type may be chosen although it rounds values.</summary>
    internal bool AllowsRounding { get; init; }

    /// <summary>Whether the values have another meaning with the other decimal separator, as 1,234 has.</summary>
    internal bool IsAmbiguous { get; private set; }

    /// <summary>Whether the file gives too little evidence to read the values' separators without a flag.</summary>
    /// <remarks>
    /// A point may separate thousands if the file has semicolons or decimal commas, and the import is then refused. A
    /// comma may also separate the items of a list, so a new column keeps that text.
    /// </remarks>
    internal bool NeedsDecimalFlag { get; private set; }

    /// <summary>True or false if the values prove that the decimal separator is a comma or a point.</summary>
    internal bool? ProvenComma =>
        (_withPoint.Others == 0) == (_withComma.Others == 0) ? null
        : _withPoint.Others == 0 ? (_withPoint.Code is null ? false : null)
        : (_withComma.Code is null ? true : null);

    /// <summary>Whether all values seen so far look like numbers.</summary>
    internal bool IsNumeric => _looksNumeric && _withPoint.Numbers + _withPoint.Others > 0;

    /// <summary>
    /// Whether all values are numbers except for quoted empty cells. Tools that quote every cell have no other way to
    /// represent a missing value.
    /// </summary>
    internal bool IsEmptyForNull => _hasEmptyText && Type is ("INTEGER" or "REAL" or "NUMERIC");

    internal bool HasValues { get; private set; }

    /// <summary>Whether all values seen so far are years.</summary>
    internal bool HasYearsOnly { get; private set; } = true;

    /// <summary>Whether all values seen so far are IPv4 addresses, whose points can resemble separators.</summary>
    internal bool HasAddressesOnly { get; private set; } = true;

    /// <summary>The first marker for a missing number, such as N/A.</summary>
    internal FileCell? Marker { get; private set; }

    /// <summary>The number of such markers.</summary>
    internal long Markers { get; private set; }

    /// <summary>Whether the column has JSON numbers.</summary>
    internal bool HasTypedNumbers => _hasTypedInteger || _hasTypedReal;

    /// <summary>The first JSON value that is stored as text, other than a marker.</summary>
    internal FileCell? TypedText { get; private set; }

    /// <summary>Whether all such values are plain numbers.</summary>
    internal bool HasQuotedNumbersOnly { get; private set; } = true;

    /// <summary>Adds a CSV cell, which carries no type information.</summary>
    internal void Add(string? text, long line)
    {
        if (text is null)
        {
            return;
        }

        // The first number of a form has set every flag that depends only on the form.
        int? form = NumberForm.Of(text);
        if (form is { } known && !_withPoint.AwaitsNextVersion && _forms.TryGetValue(known, out Readings isNumber))
        {
            HasYearsOnly = HasYearsOnly && HeaderGuess.IsYear(text);
            _withPoint.AddSimilar(isNumber.WithPoint);
            _withComma.AddSimilar(isNumber.WithComma);
            return;
        }

        var cell = new FileCell(text, line);
        HasValues = true;
        Notations.Add(cell);
        if (text.Length == 0)
        {
            _hasEmptyText = true;
            return;
        }

        WrittenNumber? number = WrittenNumber.Parse(text, hasDecimalComma: false);
        if (number is null && TryAddMarker(cell))
        {
            return;
        }

        HasYearsOnly = HasYearsOnly && HeaderGuess.IsYear(text);
        HasAddressesOnly = HasAddressesOnly && NumberText.IsAddress(text);
        _looksNumeric = _looksNumeric && (number is not null || NumberText.LooksLikeNumber(text));
        WrittenNumber? withComma = text.AsSpan().ContainsAny('.', ',')
            ? WrittenNumber.Parse(text, hasDecimalComma: true)
            : number;
        _withPoint.Add(cell, number);
        _withComma.Add(cell, withComma);
        if (form is { } added)
        {
            _forms[added] = new Readings(number is not null, withComma is not null);
        }
    }

    /// <summary>Adds a JSON value, whose type is explicit.</summary>
    /// <param name="value">The value.</param>
    /// <param name="line">The line number, or zero if there is none.</param>
    internal void Add(SqlValue value, long line)
    {
        HasValues |= !value.IsNull;
        _hasTypedInteger |= value.Kind == SqlValueKind.Integer;
        _hasTypedReal |= value.Kind == SqlValueKind.Real;
        _hasTypedBlob |= value.Kind == SqlValueKind.Blob;
        IsTyped = true;
        if (value.Kind == SqlValueKind.Integer && value.Integer is > ExactMax or < -ExactMax)
        {
            AddRoundable(new FileCell(value.Integer.ToString(CultureInfo.InvariantCulture), line));
        }

        if (value.Kind != SqlValueKind.Text)
        {
            return;
        }

        var cell = new FileCell(value.Text, line);
        AddRoundable(cell);
        Notations.Add(cell);
        if (!TryAddMarker(cell))
        {
            TypedText ??= cell;
            HasQuotedNumbersOnly =
                HasQuotedNumbersOnly
                && WrittenNumber.Parse(value.Text, hasDecimalComma: false)
                    is { Doubt: WrittenNumber.Resemblance.None, IsGrouped: false };
        }
    }

    /// <summary>Chooses the decimal separator, after all cells have been added.</summary>
    /// <param name="specified">True for a comma and false for a point, if the user specified one.</param>
    /// <param name="proven">The same, if the file's other columns agree on one.</param>
    /// <param name="separator">The cell separator, which is a semicolon in locales with a decimal comma.</param>
    internal void ChooseDecimal(bool? specified, bool? proven, char separator)
    {
        bool hasSemicolons = separator == ';';
        if (_withPoint.Others != _withComma.Others)
        {
            // In other files, 1,5 may be a list, and 1.234.567 a version.
            _usesComma = _withComma.Others < _withPoint.Others;

            // One mistyped cell, such as 3,5 next to 1.234, would multiply the others by a thousand.
            bool dropsSeparator = Stats is { Thousands: not null, HasBothSeparators: false };
            _usesComma = dropsSeparator ? specified ?? _usesComma : _usesComma;
            NeedsDecimalFlag = _usesComma && specified != true && !hasSemicolons && !_withComma.HasBothSeparators;
            IsAmbiguous = dropsSeparator && specified is null && (NeedsDecimalFlag || hasSemicolons);
        }
        else if (_withPoint.Separated is not null || _withComma.Separated is not null)
        {
            bool hasComma = _withPoint.HasComma || _withComma.HasComma;
            bool? known = specified ?? (proven == true && !hasSemicolons ? null : proven);
            _usesComma = known ?? (hasSemicolons && hasComma);
            _hasAmbiguousPoint = known is null && !hasComma && (hasSemicolons || (proven == true && separator != ','));
            IsAmbiguous = specified is null && (hasComma || hasSemicolons || _hasAmbiguousPoint);
            NeedsDecimalFlag = _hasAmbiguousPoint || (known is null && hasComma && !hasSemicolons);
        }
    }

    // SQLite converts text only if it is a well-formed literal (https://sqlite.org/datatype3.html#type_affinity).
    private void AddRoundable(FileCell cell)
    {
        if (double.TryParse(cell.Text, NumberStyles.Float, CultureInfo.InvariantCulture, out _))
        {
            _typed.Add(cell, WrittenNumber.Parse(cell.Text, hasDecimalComma: false));
        }
    }

    private bool TryAddMarker(FileCell cell)
    {
        if (!MissingValue.IsMarker(cell.Text))
        {
            return false;
        }

        Marker ??= cell;
        Markers++;
        return true;
    }

    // Whether a cell is a number with each decimal separator.
    private readonly record struct Readings(bool WithPoint, bool WithComma);
}
