using System.Globalization;

namespace Graft.Data;

/// <summary>Converters from SQLite values to .NET types other than strings and byte arrays.</summary>
internal static class FieldConversion
{
    private static readonly Dictionary<Type, Func<ResultRows, int, object>> All = new()
    {
        [typeof(bool)] = static (rows, at) => rows.GetInt64(at) != 0,
        [typeof(byte)] = static (rows, at) => checked((byte)rows.GetInt64(at)),
        [typeof(sbyte)] = static (rows, at) => checked((sbyte)rows.GetInt64(at)),
        [typeof(short)] = static (rows, at) => checked((short)rows.GetInt64(at)),
        [typeof(ushort)] = static (rows, at) => checked((ushort)rows.GetInt64(at)),
        [typeof(int)] = static (rows, at) => checked((int)rows.GetInt64(at)),
        [typeof(uint)] = static (rows, at) => checked((uint)rows.GetInt64(at)),
        [typeof(long)] = static (rows, at) => rows.GetInt64(at),
        [typeof(ulong)] = static (rows, at) => unchecked((ulong)rows.GetInt64(at)),
        [typeof(Half)] = static (rows, at) => (Half)rows.GetDouble(at),
        [typeof(float)] = static (rows, at) => (float)rows.GetDouble(at),
        [typeof(double)] = static (rows, at) => rows.GetDouble(at),
        [typeof(decimal)] = static (rows, at) => rows.GetDecimal(at),
        [typeof(char)] = static (rows, at) => rows.GetChar(at),
        [typeof(Guid)] = static (rows, at) => rows.GetGuid(at),
        [typeof(DateTime)] = static (rows, at) => rows.GetDateTime(at),
        [typeof(DateTimeOffset)] = static (rows, at) => rows.GetDateTimeOffset(at),
        [typeof(TimeSpan)] = static (rows, at) => rows.GetTimeSpan(at),
        [typeof(DateOnly)] = static (rows, at) =>
            rows.GetValue(at) is long or double
                ? DateOnly.FromDateTime(rows.GetDateTime(at))
                : DateOnly.Parse(rows.GetString(at), CultureInfo.InvariantCulture),
        [typeof(TimeOnly)] = static (rows, at) => TimeOnly.Parse(rows.GetString(at), CultureInfo.InvariantCulture),
        [typeof(float[])] = static (rows, at) => rows.GetVector(at),
        [typeof(Memory<float>)] = static (rows, at) => new Memory<float>(rows.GetVector(at)),
        [typeof(ReadOnlyMemory<float>)] = static (rows, at) => new ReadOnlyMemory<float>(rows.GetVector(at)),
    };

    /// <summary>Returns the converter for a type, or null if there is none.</summary>
    internal static Func<ResultRows, int, object>? Find(Type type) => All.GetValueOrDefault(type);
}
