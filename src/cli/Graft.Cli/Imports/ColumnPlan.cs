using System.Globalization;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>How a file's column is stored in a table's column: the conversion, and the notes that explain it.</summary>
/// <param name="column">The table's column.</param>
/// <param name="guess">The file's column.</param>
/// <param name="isNew">Whether the import creates the table.</param>
/// <param name="isSpecified">Whether the user specified the type.</param>
internal sealed class ColumnPlan(TableColumn column, ColumnGuess guess, bool isNew, bool isSpecified)
{
    // SQLite converts a number of up to this many characters exactly, but may miss the last bit of a longer one.
    private const int LongestExact = 15;

    private readonly NumberStats _stats = guess.Stats;

    // Whether numbers are converted to SQLite's notation.
    private readonly bool _takesNumbers =
        column.IsForNumbers || (column.IsNumeric && guess.Stats.HasDecimalComma && guess.Type != "TEXT");

    // Whether markers such as N/A become NULL. JSON integers next to JSON reals get a column without a type.
    // An existing table keeps JSON strings, because its own export may contain text in a numeric column.
    private readonly bool _dropsMarkers =
        ((column.IsForNumbers || column.IsBoolean) && (isNew || !guess.IsTyped))
        || (isNew && column.Type.Length == 0 && guess is { HasTypedNumbers: true, TypedText: null });

    // A STRICT table has no BOOLEAN type, and declares such a column as INTEGER.
    private readonly bool _takesBooleans =
        !guess.IsTyped
        && (
            column.IsBoolean
            || (column.IsInteger && guess is { Stats: { Numbers: 0, Others: > 0 }, Notations.NonBoolean: null })
        );

    // In JSON, PostgreSQL writes all values of a bytea column as strings, and Graft writes only text that way.
    private readonly bool _takesBlobs =
        column.IsBlob
        && (!guess.IsTyped || guess is { IsFromGraft: false, HasTypedNumbers: false, Notations.IsHexBytea: true });

    // The same goes for the numbers that JSON lacks.
    private readonly bool _takesNonFinite =
        !isNew
        && column.IsForNumbers
        && guess is { IsTyped: true, IsFromGraft: false, Notations: { IsNonFinite: true, First: not null } };

    /// <summary>Whether the file's cells are text, and are stored exactly as written.</summary>
    internal bool KeepsText => !guess.IsTyped && column is { Type: "TEXT", IsGenerated: false };

    private string TypeFlag => $"--type {ShellWord.Of(column.Name)}";

    private bool IsInferred => isNew && !isSpecified;

    private FileCell? Ambiguous => guess.IsAmbiguous ? _stats.Thousands ?? _stats.Separated : null;

    // In a STRICT table, an ANY column converts nothing (https://sqlite.org/stricttables.html).
    private bool MayKeepJsonValues => guess.IsTyped && column.Type.Equals("ANY", StringComparison.OrdinalIgnoreCase);

    private FileCell? Rounded =>
        !column.IsNumeric || (_takesBlobs && guess.Notations.IsEscapedBytea) ? null
        : column.IsReal ? guess.Roundable.RoundedAsReal
        : guess.Roundable.Rounded;

    /// <summary>Converts a value from the file.</summary>
    internal SqlValue Convert(SqlValue value)
    {
        if (value.Kind != SqlValueKind.Text || !(_takesNumbers || _dropsMarkers || _takesBlobs))
        {
            return value;
        }

        if (!_takesBlobs && !_takesNonFinite && IsInSqliteNotation(value.Bytes.Span))
        {
            return value;
        }

        string text = value.Text;
        if (_takesBlobs)
        {
            byte[]? bytes = guess.Notations.IsEscapedBytea ? WrittenValue.EscapedBytea(text) : WrittenValue.Blob(text);
            return bytes is null ? value : SqlValue.FromBlob(bytes);
        }

        if (_takesNonFinite)
        {
            return WrittenValue.Infinity(text) is { } real ? SqlValue.FromReal(real) : SqlValue.Null;
        }

        if (_stats.Numbers == 0 || WrittenNumber.Parse(text, _stats.HasDecimalComma) is not { } number)
        {
            return _takesBooleans && WrittenValue.Boolean(text) is { } truth ? SqlValue.FromInteger(truth ? 1 : 0)
                : column.IsForNumbers && !guess.IsTyped && WrittenValue.Infinity(text) is { } infinity
                    ? SqlValue.FromReal(infinity)
                : _dropsMarkers
                && (MissingValue.IsMarker(text) || (text.Length == 0 && (isSpecified || _takesBooleans)))
                    ? SqlValue.Null
                : value;
        }

        return number.HasExponent || (number.HasFraction && number.Text.Length > LongestExact)
            ? SqlValue.FromReal(double.Parse(number.Text, NumberStyles.Float, CultureInfo.InvariantCulture))
            : SqlValue.FromText(number.Text);
    }

    /// <summary>Rejects values that would be rounded or misread without the user's consent.</summary>
    /// <exception cref="FailureException">There is such a value.</exception>
    internal void Validate()
    {
        if (column.IsGenerated)
        {
            return;
        }

        // A user who asks for REAL expects long fractions to be rounded, but not IDs. In JSON, a long fraction is
        // usually a REAL with inexact extra digits: sqlite3 -json prints 19.99 as 19.989999999999998436.
        FileCell? refused =
            Rounded is null || MayKeepJsonValues ? null
            : !isSpecified && !guess.IsTyped ? Rounded
            : column.IsReal ? guess.Roundable.LongInteger
            : guess.Roundable.OversizedInteger;
        if (refused is { } rounded && !guess.AllowsRounding)
        {
            throw Refused(
                (rounded.Line > 0 ? $"line {Words.Number(rounded.Line)}: " : "")
                    + $"{rounded.Text} would be rounded in column {column.Name}, which is {column.Type}",
                "use a TEXT column to keep all digits, or --round to accept the rounding"
            );
        }

        if (_takesNumbers && guess.NeedsDecimalFlag && Ambiguous is { } cell)
        {
            throw Refused(
                $"line {Words.Number(cell.Line)}: {cell.Text} in column {column.Name} is ambiguous",
                cell.Text.Contains(',', StringComparison.Ordinal)
                    ? "use --decimal point if the comma separates thousands, or --decimal comma if it separates "
                        + "decimals"
                    : "use --decimal point if the point separates decimals, or --decimal comma if it separates "
                        + "thousands"
            );
        }
    }

    /// <summary>Explains which values change, or which cell keeps the column from being numeric.</summary>
    internal IEnumerable<string?> Explain()
    {
        string name = column.Name;
        string keep = IsInferred ? $"; use {TypeFlag}=TEXT to keep the values as written" : "";
        if (_dropsMarkers && guess.Marker is { } marker)
        {
            yield return $"{name} is numeric, so {marker} "
                + (guess.Markers == 1 ? "is" : $"and {Words.Count(guess.Markers - 1, "similar cell")} are")
                + $" imported as NULL{keep}";
        }

        if (column.IsBlob || _takesBooleans || (!isNew && (guess.IsTyped || column.Type.Length == 0)))
        {
            yield return ExplainRounding();
            yield return Rounded is { } first && first == (guess.Marker ?? guess.Notations.First)
                ? null
                : ExplainNotation();
            yield break;
        }

        if (guess is { HasTypedNumbers: true, TypedText: { } text } && (IsInferred || column.IsForNumbers))
        {
            yield return $"{name} mixes numbers with text such as {text}, which doesn't compare as a number"
                + (
                    NumberText.LooksLikeNumber(text.Text) ? $"; use {TypeFlag}=NUMERIC to convert it" : NullAdvice(text)
                );
        }

        if (!column.IsNumeric)
        {
            yield return IsInferred && column.Type == "TEXT" ? ExplainText() : null;
            yield break;
        }

        if (_takesNumbers && _stats.OtherThanInfinity is { } other)
        {
            yield return $"{name} is {column.Type}, but {other} is not a number, and is passed to SQLite as text"
                + NullAdvice(other);
        }

        if (ExplainRounding() is { } rounding)
        {
            yield return rounding;
        }
        else if (_takesNumbers && Ambiguous is { } cell)
        {
            yield return $"{name} is {column.Type}, and {cell} is read as "
                + $"{WrittenNumber.Parse(cell.Text, _stats.HasDecimalComma)?.Text}; "
                + $"use --decimal {(_stats.HasDecimalComma ? "point" : "comma")} if that is wrong";
        }
        else if ((_stats.Code ?? _stats.Changed) is { Text: var changed } && (_takesNumbers || !_stats.HasComma))
        {
            yield return $"{name} is {column.Type}, so {changed} is stored as a number"
                + (
                    IsInferred && _stats.Versions is var (first, second)
                        ? (
                            first == second
                                ? $". {first} could be a version"
                                : $". {first} and {second} could be versions"
                        ) + $": use {TypeFlag}=TEXT to keep the values as written"
                        : keep
                );
        }
    }

    // Most numbers are such, and needn't be parsed.
    private bool IsInSqliteNotation(ReadOnlySpan<byte> text)
    {
        ReadOnlySpan<byte> digits = text is [(byte)'-', .. var rest] ? rest : text;
        int other = digits.IndexOfAnyExceptInRange((byte)'0', (byte)'9');
        return other < 0
            ? !digits.IsEmpty
            : other > 0
                && digits[other] == '.'
                && !_stats.HasDecimalComma
                && text.Length <= LongestExact
                && !digits[(other + 1)..].ContainsAnyExceptInRange((byte)'0', (byte)'9');
    }

    private string? ExplainRounding() =>
        Rounded is { } rounded
            ? $"{column.Name} is {column.Type}, so {rounded} is rounded to about 16 digits"
                + (MayKeepJsonValues ? " unless the table is STRICT" : "")
            : null;

    private string? ExplainNotation()
    {
        NotationStats notations = guess.Notations;
        string start = $"{column.Name} is {column.Type}";
        if (_takesBlobs)
        {
            return notations.IsEscapedBytea ? $"{start}, so its cells are read in PostgreSQL's escape format"
                : notations.NonBlob is { } text
                    ? $"{start}, but {text} is passed to SQLite as text; write a blob as x'00ff' or \\x00ff"
                : null;
        }

        if (_takesBooleans)
        {
            return notations.NonBoolean is { } other
                    ? $"{start}, but {other} is not a boolean, and is passed to SQLite as text{NullAdvice(other)}"
                : _stats.Other is { } word ? $"{start}, so booleans such as {word} are stored as 1 and 0"
                : null;
        }

        if (_takesNonFinite)
        {
            return $"{start}, so 'Infinity' and '-Infinity' are stored as reals, and 'NaN' as NULL";
        }

        if (guess.IsTyped)
        {
            return
                (column.IsBlob || column.IsBoolean || column.IsForNumbers)
                && (guess.Marker ?? notations.First) is { } quoted
                ? $"{start}, but {quoted} is passed to SQLite as text{(guess.Marker is null ? "" : NullAdvice(quoted))}"
                : null;
        }

        return _stats.Numbers > 0 || notations.HasBlob
            ? $"{column.Name} has no declared type, so its numbers and blobs are stored as text; "
                + $"use {TypeFlag}={(_stats.Numbers > 0 ? "NUMERIC" : "BLOB")} to convert them"
            : null;
    }

    private string? ExplainText()
    {
        string start = $"{column.Name} is TEXT, because";
        if (guess is { HasQuotedNumbersOnly: true, TypedText: { } quoted })
        {
            return $"{start} {quoted} is a JSON string; use {TypeFlag}=NUMERIC to store numbers";
        }

        if (guess.HasAddressesOnly)
        {
            return null;
        }

        if (_stats.Other is { } other)
        {
            bool isPercentage = guess.IsNumeric && other.Text.Contains('%', StringComparison.Ordinal);
            return isPercentage ? $"{start} {other} is not a number; remove the percent signs to store numbers"
                : _stats.Numbers >= _stats.Others ? $"{start} {other} is not a number{NullAdvice(other)}"
                : null;
        }

        return _stats.Code is { } code
                ? $"{start} {code.Text} would change if stored as a number; use {TypeFlag}=NUMERIC to store numbers"
            : guess.NeedsDecimalFlag && (Ambiguous ?? _stats.Separated) is { } cell
                ? guess.IsAmbiguous
                        ? $"{start} {cell} is ambiguous; use --decimal point or --decimal comma to store numbers"
                    : $"{start} {cell} is a number only with a decimal comma; use --decimal comma to store numbers"
            : _stats.Rounded is { } rounded
                ? $"{start} {rounded} would be rounded; use {TypeFlag}=REAL or --round to store numbers"
            : null;
    }

    private static string NullAdvice(FileCell cell) =>
        cell.Text.Length > 40 || cell.Text.Any(char.IsControl)
            ? "; use --null TEXT to import such cells as NULL"
            : $"; use --null {ShellWord.Of(cell.Text)} to import such cells as NULL";

    private static FailureException Refused(string message, string advice) =>
        new(new Failure(FailureCode.Refused, message) { Facts = [advice], Outcome = Outcome.NotApplied });
}
