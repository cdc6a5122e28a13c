using System.Runtime.CompilerServices;

namespace Graft;

/// <summary>Supplies the arguments with which <see cref="DeclaredDefaults"/> calls a constructor.</summary>
internal static class ProbeValues
{
    // Not the maximum, because a constructor may allocate or loop in proportion to an integer.
    private const int Large = 1 << 20;

    /// <summary>Returns a type's default, preceded by ordinary and extreme values if the type is common.</summary>
    internal static object?[] Of(Type type) =>
        Nullable.GetUnderlyingType(type) is { } underlying ? [.. Of(underlying), null]
        : type.IsEnum ? [.. ListEnumValues(type), DefaultOf(type)]
        : [.. ListKnown(type == typeof(string) ? "" : DefaultOf(type)), DefaultOf(type)];

    /// <summary>Returns <c>default(T)</c>. Unlike Activator, needs no members that trimming may have removed.</summary>
    internal static object? DefaultOf(Type type)
    {
        if (!type.IsValueType || Nullable.GetUnderlyingType(type) is not null)
        {
            return null;
        }

        byte[] zeros = new byte[RuntimeHelpers.SizeOf(type.TypeHandle)];
        return RuntimeHelpers.Box(ref zeros[0], type.TypeHandle);
    }

    private static IEnumerable<object> ListEnumValues(Type type) =>
        Enum.GetValuesAsUnderlyingType(type).Cast<object>().Select(number => Enum.ToObject(type, number));

    private static object[] ListKnown(object? example) =>
        example switch
        {
            string => ["a", "", new string('Z', 1024)],
            bool => [true],
            char => ['a'],
            byte => [(byte)1, byte.MaxValue],
            sbyte => [(sbyte)1, sbyte.MinValue, sbyte.MaxValue],
            short => [(short)1, short.MinValue, short.MaxValue],
            ushort => [(ushort)1, ushort.MaxValue],
            int => [1, -Large, Large],
            uint => [1U, (uint)Large],
            long => [1L, (long)-Large, (long)Large],
            ulong => [1UL, (ulong)Large],
            float => [1F, float.MinValue, float.MaxValue],
            double => [1D, double.MinValue, double.MaxValue],
            decimal => [1M, decimal.MinValue, decimal.MaxValue],
            Guid => [Guid.AllBitsSet],
            TimeSpan => [TimeSpan.FromSeconds(1), TimeSpan.MinValue, TimeSpan.MaxValue],
            DateTime => [DateTime.UnixEpoch, DateTime.MaxValue],
            DateTimeOffset => [DateTimeOffset.UnixEpoch, DateTimeOffset.MaxValue],
            DateOnly => [DateOnly.MaxValue],
            TimeOnly => [TimeOnly.MaxValue],
            _ => [],
        };
}
