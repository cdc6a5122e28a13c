using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>An exact SQLite value, which is never rounded, decoded or widened in transit.</summary>
/// <remarks>
/// Two values are equal if they have the same <see cref="Kind"/> and the same bits. The integer 1 and the real 1.0
/// differ, and so do 0.0 and −0.0.
/// </remarks>
public readonly struct SqlValue : IEquatable<SqlValue>
{
    /// <summary>The maximum length of a zero blob, the same as the maximum size of any value.</summary>
    public const int ZerosMax = 64 * 1024 * 1024;

    private readonly long _number;
    private readonly ReadOnlyMemory<byte> _bytes;

    private SqlValue(SqlValueKind kind, long number, ReadOnlyMemory<byte> bytes = default) =>
        (Kind, _number, _bytes) = (kind, number, bytes);

    /// <summary>The NULL value, which is also this type's default.</summary>
    public static SqlValue Null => default;

    /// <summary>The value's storage class.</summary>
    public SqlValueKind Kind { get; }

    /// <summary>Whether the value is NULL.</summary>
    public bool IsNull => Kind == SqlValueKind.Null;

    /// <summary>Gets the value as an integer.</summary>
    /// <exception cref="InvalidOperationException">The value isn't an integer.</exception>
    public long Integer => Kind == SqlValueKind.Integer ? _number : throw IsNot(SqlValueKind.Integer);

    /// <summary>Gets the value as a double, bit for bit.</summary>
    /// <exception cref="InvalidOperationException">The value isn't a real.</exception>
    public double Real =>
        Kind == SqlValueKind.Real ? BitConverter.Int64BitsToDouble(_number) : throw IsNot(SqlValueKind.Real);

    /// <summary>Gets the raw bytes of a text or blob value.</summary>
    /// <exception cref="InvalidOperationException">The value is neither text nor a blob.</exception>
    public ReadOnlyMemory<byte> Bytes =>
        Kind is SqlValueKind.Text or SqlValueKind.Blob ? _bytes : throw IsNot(SqlValueKind.Blob);

    /// <summary>
    /// Gets a text value as a string. Invalid UTF-8 becomes U+FFFD. Use <see cref="Bytes"/> for the raw bytes.
    /// </summary>
    /// <exception cref="InvalidOperationException">The value isn't text.</exception>
    public string Text =>
        Kind == SqlValueKind.Text ? Encoding.UTF8.GetString(_bytes.Span) : throw IsNot(SqlValueKind.Text);

    /// <summary>Gets the length of a zero blob.</summary>
    /// <exception cref="InvalidOperationException">The value isn't a zero blob.</exception>
    public int ZeroCount => Kind == SqlValueKind.Zeros ? (int)_number : throw IsNot(SqlValueKind.Zeros);

    /// <summary>The length of a text or blob in bytes, or zero for other kinds.</summary>
    internal int Length => Kind == SqlValueKind.Zeros ? ZeroCount : _bytes.Length;

    /// <summary>Creates an integer value.</summary>
    /// <param name="value">The integer.</param>
    public static SqlValue FromInteger(long value) => new(SqlValueKind.Integer, value);

    /// <summary>Creates a real value.</summary>
    /// <param name="value">The number. Infinities and −0.0 are preserved.</param>
    public static SqlValue FromReal(double value) => new(SqlValueKind.Real, BitConverter.DoubleToInt64Bits(value));

    /// <summary>Creates a text value.</summary>
    /// <param name="value">The string. An unpaired surrogate becomes U+FFFD.</param>
    public static SqlValue FromText(string value) => new(SqlValueKind.Text, 0, Encoding.UTF8.GetBytes(value));

    /// <summary>Creates a text value from raw bytes.</summary>
    /// <param name="value">The bytes, which aren't validated or copied and must not be modified afterwards.</param>
    public static SqlValue FromText(ReadOnlyMemory<byte> value) => new(SqlValueKind.Text, 0, value);

    /// <summary>Creates a blob value.</summary>
    /// <param name="value">The bytes, which aren't copied and must not be modified afterwards.</param>
    public static SqlValue FromBlob(ReadOnlyMemory<byte> value) => new(SqlValueKind.Blob, 0, value);

    /// <summary>
    /// Creates a blob of zeros, like SQLite's <c>zeroblob</c>. When the value is a parameter, the zeros take no space
    /// in the log.
    /// </summary>
    /// <param name="count">The length in bytes, from zero to <see cref="ZerosMax"/>.</param>
    /// <exception cref="ArgumentOutOfRangeException">The length is negative or exceeds the maximum.</exception>
    public static SqlValue Zeros(int count)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, ZerosMax);
        return new SqlValue(SqlValueKind.Zeros, count);
    }

    /// <summary>Returns whether two values have the same kind and bits.</summary>
    /// <param name="left">The first value.</param>
    /// <param name="right">The second value.</param>
    public static bool operator ==(SqlValue left, SqlValue right) => left.Equals(right);

    /// <summary>Returns whether two values differ in kind or bits.</summary>
    /// <param name="left">The first value.</param>
    /// <param name="right">The second value.</param>
    public static bool operator !=(SqlValue left, SqlValue right) => !left.Equals(right);

    /// <inheritdoc/>
    public bool Equals(SqlValue other) =>
        Kind == other.Kind && _number == other._number && _bytes.Span.SequenceEqual(other._bytes.Span);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is SqlValue other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode() => unchecked(((int)Kind * 397) ^ (int)_number ^ (_bytes.Length << 8));

    /// <summary>
    /// Formats the value for display in the style of a SQL literal, without truncation. A real may not round-trip: 1.0
    /// is formatted as <c>1</c>.
    /// </summary>
    public override string ToString() =>
        Kind switch
        {
            SqlValueKind.Null => "NULL",
            SqlValueKind.Integer => _number.ToString(CultureInfo.InvariantCulture),
            SqlValueKind.Real => Real.ToString("R", CultureInfo.InvariantCulture),
            SqlValueKind.Text => $"'{Text.Replace("'", "''", StringComparison.Ordinal)}'",
            SqlValueKind.Blob => $"x'{Convert.ToHexStringLower(_bytes.Span)}'",
            _ => string.Create(CultureInfo.InvariantCulture, $"zeroblob({_number})"),
        };

    private InvalidOperationException IsNot(SqlValueKind wanted) =>
        new($"The value is of kind {Kind} and can't be read as {wanted}.");
}
