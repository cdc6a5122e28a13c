using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Values that JSON can't represent, each encoded as an object with one member. Requests use the same format as
/// lossless responses.
/// </summary>
/// <remarks>
/// <c>{"$integer":"9223372036854775807"}</c>, <c>{"$real":"-0.0"}</c> (also <c>Infinity</c>, <c>-Infinity</c>,
/// <c>NaN</c>), and <c>{"$text":"…"}</c> and <c>{"$blob":"…"}</c> with the bytes in base64.
/// </remarks>
internal static class TaggedValue
{
    internal const string Integer = "$integer";
    internal const string Real = "$real";
    internal const string Text = "$text";
    internal const string Blob = "$blob";

    internal static bool IsTag(string name) => name is Integer or Real or Text or Blob;

    /// <summary>Describes the value that a tag requires, for error messages.</summary>
    internal static string Describe(string tag) =>
        tag switch
        {
            Integer => "a string that contains a 64-bit integer",
            Real => "a string that contains a number, Infinity, -Infinity or NaN",
            _ => "a base64 string",
        };

    internal static bool TryRead(string tag, string content, out SqlValue value)
    {
        value = default;
        switch (tag)
        {
            case Integer
                when long.TryParse(
                    content,
                    NumberStyles.AllowLeadingSign,
                    CultureInfo.InvariantCulture,
                    out long integer
                ):
                value = SqlValue.FromInteger(integer);
                return true;
            case Real when double.TryParse(content, NumberStyles.Float, CultureInfo.InvariantCulture, out double real):
                value = SqlValue.FromReal(real);
                return true;
            case Text or Blob:
                byte[] bytes = new byte[Encoding.UTF8.GetByteCount(content)];
                if (!Convert.TryFromBase64String(content, bytes, out int length))
                {
                    return false;
                }

                value =
                    tag == Text
                        ? SqlValue.FromText(bytes.AsMemory(0, length))
                        : SqlValue.FromBlob(bytes.AsMemory(0, length));
                return true;
            default:
                return false;
        }
    }
}
