namespace Graft.Sqlite;

/// <summary>Computes the cost of a function call in steps. The costs are part of every released rule set.</summary>
internal static unsafe class CallCosts
{
    private const int BytesPerStep = 256;
    private const int Text = 3;
    private const int Blob = 4;

    /// <inheritdoc cref="FunctionCost.Product"/>
    internal static long OfProduct(long first, long second) => first * second / BytesPerStep;

    /// <inheritdoc cref="FunctionCost.Format"/>
    internal static long OfFormat(long length) => 4 * length;

    /// <summary>Returns the cost of a call, and the length of its longest JSON path.</summary>
    internal static long Of(SqliteLibrary library, FunctionCost kind, int count, nint* values, out long longestPath)
    {
        longestPath = 0;
        long first = count == 0 ? 0 : Length(library, values[0]);
        switch (kind)
        {
            case FunctionCost.Product:
                return OfProduct(first, Length(library, values[1]));
            case FunctionCost.Format:
                return OfFormat(first);
            default:
                for (int i = 1; i < count; i += 2)
                {
                    longestPath = Math.Max(longestPath, Length(library, values[i]));
                }

                return OfProduct(first, count);
        }
    }

    // Numbers are short, and getting their length would convert them to text.
    private static long Length(SqliteLibrary library, nint value) =>
        library.ValueType(value) is Text or Blob ? library.ValueBytes(value) : 1;
}
