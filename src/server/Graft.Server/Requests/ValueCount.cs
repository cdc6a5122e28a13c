namespace Graft.Server;

/// <summary>Estimates the number of separately allocated values in a JSON body, without parsing it.</summary>
internal static class ValueCount
{
    // Values are at depth two: in a statement's array, inside the array of statements. Deeper elements are the bytes of
    // a blob.
    private const int DepthOfValues = 2;

    /// <summary>Counts commas, except those inside strings and between the bytes of a blob.</summary>
    internal static long In(ReadOnlySpan<byte> json)
    {
        long count = 0;
        int depth = 0;
        for (int at = json.IndexOfAny("\",[]"u8); at >= 0; at = json.IndexOfAny("\",[]"u8))
        {
            byte character = json[at];
            json = json[(at + 1)..];
            switch (character)
            {
                case (byte)'[':
                    depth++;
                    break;
                case (byte)']':
                    depth--;
                    break;
                case (byte)',':
                    count += depth <= DepthOfValues ? 1 : 0;
                    break;
                default:
                    json = SkipString(json);
                    break;
            }
        }

        return count;
    }

    private static ReadOnlySpan<byte> SkipString(ReadOnlySpan<byte> json)
    {
        for (int at = json.IndexOfAny("\"\\"u8); at >= 0; at = json.IndexOfAny("\"\\"u8))
        {
            bool isEnd = json[at] == (byte)'"';
            json = json[Math.Min(json.Length, at + (isEnd ? 1 : 2))..];
            if (isEnd)
            {
                return json;
            }
        }

        return default;
    }
}
