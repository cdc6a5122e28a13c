using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// The names of the SQL functions that an application has defined in its own process. A node can't call them, and must
/// not call its own functions of the same names, whose results may differ.
/// </summary>
/// <param name="Names">The names, separated by NUL characters.</param>
internal sealed record ClientFunctions(string Names)
{
    // The list is searched for each function call that a statement compiles.
    private const int BytesMax = 8 << 10;

    /// <summary>The number of bytes that <see cref="Write"/> produces.</summary>
    internal int Size => SqlByteWriter.SizeOfBlob(Encoding.UTF8.GetByteCount(Names));

    /// <exception cref="SqlFormatException">The list is malformed or too long.</exception>
    internal static ClientFunctions Read(ref SqlByteReader reader)
    {
        var functions = new ClientFunctions(reader.ReadText("the length of the names of functions"));
        return Encoding.UTF8.GetByteCount(functions.Names) is > BytesMax and var size
            ? throw new SqlFormatException($"Expected at most {BytesMax} bytes of function names, found {size}.")
            : functions;
    }

    internal void Write(SqlByteWriter writer) => writer.WriteBlob(Encoding.UTF8.GetBytes(Names));

    /// <summary>Returns the reason that a statement may not call a function, or null if the call is allowed.</summary>
    internal string? WhyNotCall(ReadOnlySpan<byte> function)
    {
        foreach (Range name in Names.AsSpan().Split('\0'))
        {
            if (Ascii.EqualsIgnoreCase(function, Names.AsSpan(name)))
            {
                return $"can't call {Names[name]}(): the application has defined this function, but SQL runs on the "
                    + "server, whose function of the same name may differ. To use the server's function, remove the "
                    + "application's definition";
            }
        }

        return null;
    }
}
