namespace Graft.Sqlite;

/// <summary>
/// The rows collected by <c>json_group_array</c> or <c>json_group_object</c>, as JSON without the enclosing brackets.
/// This struct is stored in the aggregate context, which SQLite zeroes.
/// </summary>
internal struct JsonGroup
{
    internal TextBuffer Text;

    /// <summary>
    /// Whether a row had a NULL name. Such a row is not part of the object, but needs a placeholder because a window
    /// removes it later.
    /// </summary>
    internal bool HasNameless;

    /// <summary>The placeholder for a row with a NULL name.</summary>
    internal static ReadOnlySpan<byte> Nameless => "@"u8;

    /// <summary>Truncates a name at its first NUL, as SQLite does.</summary>
    internal static ReadOnlySpan<byte> UpToZero(ReadOnlySpan<byte> name) =>
        name.IndexOf((byte)0) is >= 0 and int end ? name[..end] : name;

    /// <summary>Removes the first row, when a window advances.</summary>
    internal void RemoveFirst()
    {
        int length = FirstLength(Text.Text);
        Text.Skip(Math.Min(Text.Length, length + 1));
    }

    /// <summary>Copies the rows that have a name. The target must already have enough capacity.</summary>
    internal readonly void CopyNamed(ref TextBuffer named)
    {
        ReadOnlySpan<byte> rest = Text.Text;
        while (!rest.IsEmpty)
        {
            int length = FirstLength(rest);
            if (!rest[..length].SequenceEqual(Nameless))
            {
                named.Add(named.Length == 0 ? default : ","u8);
                named.Add(rest[..length]);
            }

            rest = rest[Math.Min(rest.Length, length + 1)..];
        }
    }

    // Returns the length up to the first comma outside any string, array or object.
    private static int FirstLength(ReadOnlySpan<byte> rows)
    {
        bool isInText = false;
        int depth = 0;
        for (int i = 0; i < rows.Length; i++)
        {
            switch (rows[i])
            {
                case (byte)'"':
                    isInText = !isInText;
                    break;
                case (byte)'\\':
                    i++;
                    break;
                case (byte)'[' or (byte)'{' when !isInText:
                    depth++;
                    break;
                case (byte)']' or (byte)'}' when !isInText:
                    depth--;
                    break;
                case (byte)',' when !isInText && depth == 0:
                    return i;
            }
        }

        return rows.Length;
    }
}
