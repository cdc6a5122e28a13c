using System.Text;
using Graft.Consensus;

namespace Graft.Run.Files;

/// <summary>
/// A path in the replicated tree, such as <c>root/a/b</c>, compared by value. The empty path is the roots' parent.
/// </summary>
/// <param name="Bytes">The components, separated by slashes. As on Linux, they need not be valid UTF-8.</param>
internal readonly record struct TreePath(ReadOnlyMemory<byte> Bytes)
{
    /// <summary>The maximum length of a path, in bytes.</summary>
    internal const int BytesMax = 4095;

    /// <summary>The maximum length of a component, in bytes.</summary>
    internal const int NameBytesMax = 255;

    internal const byte Separator = (byte)'/';

    /// <summary>The hidden root that keeps deleted entries until they expire.</summary>
    internal static TreePath Trash { get; } = Of(".graft-trash");

    internal bool IsEmpty => Bytes.IsEmpty;

    /// <summary>Whether the path has exactly one component.</summary>
    internal bool IsRoot => !IsEmpty && !Bytes.Span.Contains(Separator);

    /// <summary>The path without its last component.</summary>
    internal TreePath Parent => new(Bytes[..Math.Max(0, Bytes.Span.LastIndexOf(Separator))]);

    /// <summary>The last component.</summary>
    internal ReadOnlyMemory<byte> Name => Bytes[(Bytes.Span.LastIndexOf(Separator) + 1)..];

    /// <summary>The first component.</summary>
    internal TreePath Root => Bytes.Span.IndexOf(Separator) is >= 0 and var end ? new TreePath(Bytes[..end]) : this;

    /// <summary>
    /// Whether the tree can contain this path: it is within the length limits, and has no NUL and no component that is
    /// empty, <c>.</c> or <c>..</c>.
    /// </summary>
    internal bool IsValid
    {
        get
        {
            ReadOnlySpan<byte> path = Bytes.Span;
            foreach (Range range in path.Split(Separator))
            {
                ReadOnlySpan<byte> name = path[range];
                if (name.Length is 0 or > NameBytesMax || name.SequenceEqual("."u8) || name.SequenceEqual(".."u8))
                {
                    return false;
                }
            }

            return path.Length is > 0 and <= BytesMax && !path.Contains((byte)0);
        }
    }

    /// <summary>Encodes a path as UTF-8.</summary>
    internal static TreePath Of(string path) => new(Encoding.UTF8.GetBytes(path));

    public bool Equals(TreePath other) => Bytes.Span.SequenceEqual(other.Bytes.Span);

    public override int GetHashCode() => unchecked((int)Crc32C.Of(Bytes.Span));

    /// <summary>Decodes the path as UTF-8, with replacement characters for invalid bytes.</summary>
    public override string ToString() => Encoding.UTF8.GetString(Bytes.Span);

    /// <summary>Appends one or more components.</summary>
    internal TreePath Child(ReadOnlySpan<byte> name)
    {
        byte[] bytes = IsEmpty ? name.ToArray() : [.. Bytes.Span, Separator, .. name];
        return new TreePath(bytes);
    }

    /// <summary>Returns whether this path is the given one or lies inside it.</summary>
    internal bool IsAtOrBelow(TreePath ancestor) =>
        ancestor.IsEmpty
        || (
            Bytes.Span.StartsWith(ancestor.Bytes.Span)
            && (Bytes.Length == ancestor.Bytes.Length || Bytes.Span[ancestor.Bytes.Length] == Separator)
        );
}
