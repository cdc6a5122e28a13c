using System.Globalization;
using Graft.Sqlite;
using Microsoft.Data.Sqlite;

namespace Graft.Data;

/// <summary>
/// Converts .NET values to SQLite values in the same way as <c>Microsoft.Data.Sqlite</c>, and also converts vectors.
/// </summary>
internal static class ParameterValue
{
    /// <summary>Returns the default SQLite type for a value.</summary>
    /// <exception cref="InvalidOperationException">The value has no corresponding SQLite type.</exception>
    internal static SqliteType TypeOf(object? value) =>
        Plain(value) switch
        {
            null
            or DBNull
            or char
            or DateTime
            or DateTimeOffset
            or DateOnly
            or TimeOnly
            or decimal
            or Guid
            or string
            or TimeSpan
            or UInt128 => SqliteType.Text,
            bool or byte or sbyte or short or ushort or int or uint or long or ulong => SqliteType.Integer,
            double or float or Half => SqliteType.Real,
            byte[] or Memory<byte> or ReadOnlyMemory<byte> => SqliteType.Blob,
            float[] or Memory<float> or ReadOnlyMemory<float> => SqliteType.Blob,
            var other => throw Unknown(other),
        };

    /// <summary>Converts a value.</summary>
    /// <param name="value">The value.</param>
    /// <param name="type">The requested type, or null for the default.</param>
    /// <param name="size">The number of characters or bytes to truncate to, or null or −1 for no limit.</param>
    /// <exception cref="InvalidOperationException">The value has no corresponding SQLite type, or is NaN.</exception>
    internal static SqlValue Convert(object value, SqliteType? type, int? size)
    {
        bool isReal = type == SqliteType.Real;
        return Plain(value) switch
        {
            DBNull => SqlValue.Null,
            string text => Text(Truncate(text, size)),
            long integer => SqlValue.FromInteger(integer),
            int integer => SqlValue.FromInteger(integer),
            bool truth => SqlValue.FromInteger(truth ? 1 : 0),
            double real => Real(real),
            float real => Real(real),
            Half real => Real((double)real),
            byte[] bytes => SqlValue.FromBlob(Truncate(bytes, size)),
            Memory<byte> bytes => SqlValue.FromBlob(Truncate(bytes.ToArray(), size)),
            ReadOnlyMemory<byte> bytes => SqlValue.FromBlob(Truncate(bytes.ToArray(), size)),
            float[] vector => VectorValue.From(vector),
            Memory<float> vector => VectorValue.From(vector.Span),
            ReadOnlyMemory<float> vector => VectorValue.From(vector.Span),
            byte integer => SqlValue.FromInteger(integer),
            sbyte integer => SqlValue.FromInteger(integer),
            short integer => SqlValue.FromInteger(integer),
            ushort integer => SqlValue.FromInteger(integer),
            uint integer => SqlValue.FromInteger(integer),
            ulong integer => SqlValue.FromInteger(unchecked((long)integer)),
            UInt128 integer => Text(Truncate(Format(integer, "D39"), size)),
            char letter when type == SqliteType.Integer => SqlValue.FromInteger(letter),
            char letter => Text(Truncate(letter.ToString(), size)),
            decimal number => Text(Truncate(Format(number, "0.0###########################"), size)),
            Guid id when type == SqliteType.Blob => SqlValue.FromBlob(Truncate(id.ToByteArray(), size)),
            Guid id => Text(Truncate(id.ToString().ToUpperInvariant(), size)),
            DateTime time when isReal => Real(JulianDay.Of(time)),
            DateTime time => Text(Truncate(Format(time, @"yyyy\-MM\-dd HH\:mm\:ss.FFFFFFF"), size)),
            DateTimeOffset time when isReal => Real(JulianDay.Of(time.UtcDateTime)),
            DateTimeOffset time => Text(Truncate(Format(time, @"yyyy\-MM\-dd HH\:mm\:ss.FFFFFFFzzz"), size)),
            DateOnly day when isReal => Real(JulianDay.Of(day.ToDateTime(default))),
            DateOnly day => Text(Truncate(Format(day, @"yyyy\-MM\-dd"), size)),
            TimeOnly time when isReal => Real(JulianDay.Of(time)),
            TimeOnly time => Text(
                Truncate(
                    Format(time, time.Ticks % TimeSpan.TicksPerSecond == 0 ? "HH:mm:ss" : "HH:mm:ss.fffffff"),
                    size
                )
            ),
            TimeSpan span when isReal => Real(span.TotalDays),
            TimeSpan span => Text(Truncate(span.ToString("c"), size)),
            var other => throw Unknown(other),
        };
    }

    private static object? Plain(object? value) =>
        value is Enum
            ? System.Convert.ChangeType(value, Enum.GetUnderlyingType(value.GetType()), CultureInfo.InvariantCulture)
            : value;

    private static string Format(IFormattable value, string format) =>
        value.ToString(format, CultureInfo.InvariantCulture);

    private static SqlValue Text(string text) => SqlValue.FromText(text);

    private static SqlValue Real(double real) =>
        double.IsNaN(real)
            ? throw new InvalidOperationException("Cannot store 'NaN' values.")
            : SqlValue.FromReal(real);

    private static string Truncate(string text, int? size) =>
        size is >= 0 and var max && text.Length > max ? text[..max] : text;

    private static byte[] Truncate(byte[] bytes, int? size) =>
        size is >= 0 and var max && bytes.Length > max ? bytes[..max] : bytes;

    private static InvalidOperationException Unknown(object? value) =>
        new($"No mapping exists from object type {value?.GetType()} to a known managed provider native type.");
}
