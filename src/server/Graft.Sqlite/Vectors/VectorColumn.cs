using System.Globalization;

namespace Graft.Sqlite;

/// <summary>The declared type of a vector column, such as <c>F32_BLOB(768)</c>.</summary>
internal readonly record struct VectorColumn(VectorType Type, int Dimensions)
{
    // In the order of VectorType.
    private static readonly (string Name, string Alias)[] Names =
    [
        ("F32_BLOB", "FLOAT32"),
        ("F64_BLOB", "FLOAT64"),
        ("F1BIT_BLOB", "FLOAT1BIT"),
        ("F8_BLOB", "FLOAT8"),
        ("F16_BLOB", "FLOAT16"),
        ("FB16_BLOB", "FLOATB16"),
    ];

    internal static string NameOf(VectorType type) => Names[(int)type - 1].Name;

    /// <summary>Parses a declared type; returns null if it isn't that of a vector with valid dimensions.</summary>
    internal static VectorColumn? Parse(string declared)
    {
        if (declared.Split(['(', ')'], StringSplitOptions.TrimEntries) is not [var name, var size, ""])
        {
            return null;
        }

        int type = Array.FindIndex(Names, each =>
            name.Equals(each.Name, StringComparison.OrdinalIgnoreCase)
            || name.Equals(each.Alias, StringComparison.OrdinalIgnoreCase)
        );
        return
            type >= 0
            && int.TryParse(size, NumberStyles.None, CultureInfo.InvariantCulture, out int dimensions)
            && dimensions is > 0 and <= VectorBlob.DimensionsMax
            ? new VectorColumn((VectorType)(type + 1), dimensions)
            : null;
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{NameOf(Type)}({Dimensions})");

    /// <summary>Checks that a vector fits an index on this column.</summary>
    /// <param name="vector">The vector.</param>
    /// <param name="operation">The operation's name in the error message.</param>
    /// <exception cref="SqliteException">The vector doesn't fit.</exception>
    internal void Check(VectorBlob vector, string operation)
    {
        if (vector.Dimensions != Dimensions)
        {
            throw VectorErrors.Of(
                $"vector index({operation}): dimensions are different: {vector.Dimensions} != {Dimensions}"
            );
        }

        if (vector.Type != Type)
        {
            string types = $"got {VectorErrors.Describe(vector.Type)}, expected {VectorErrors.Describe(Type)}";
            throw VectorErrors.Of(
                $"vector index({operation}): vector type differs from column type: {(int)vector.Type} != {(int)Type} "
                    + $"({types})"
            );
        }

        vector.EnsureFinite();
    }
}
