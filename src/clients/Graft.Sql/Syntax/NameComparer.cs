using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace Graft.Sqlite;

/// <summary>Compares UTF-8 names like SQLite, ignoring ASCII case.</summary>
internal sealed class NameComparer : IEqualityComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
{
    /// <summary>
    /// Ignores case only in names that are entirely ASCII. Released SQL rule sets depend on that behavior.
    /// </summary>
    internal static readonly NameComparer Instance = new(foldsAll: false);

    /// <summary>Ignores the case of ASCII letters in every name, like <c>sqlite3StrICmp</c>.</summary>
    internal static readonly NameComparer Folding = new(foldsAll: true);

    private readonly bool _foldsAll;

    private NameComparer(bool foldsAll) => _foldsAll = foldsAll;

    public bool Equals(byte[]? x, byte[]? y) => Equals(x.AsSpan(), y!);

    public int GetHashCode([DisallowNull] byte[] obj) => GetHashCode(obj.AsSpan());

    public byte[] Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();

    public bool Equals(ReadOnlySpan<byte> alternate, byte[] other) =>
        Ascii.EqualsIgnoreCase(alternate, other)
        || alternate.SequenceEqual(other)
        || (_foldsAll && alternate.Length == other.Length && SqlText.EqualsIgnoreCase(alternate, other));

    // FNV-1a. Equals also needs the exact comparison, because Ascii.EqualsIgnoreCase is false for any non-ASCII input.
    public int GetHashCode(ReadOnlySpan<byte> alternate)
    {
        uint hash = 2166136261;
        bool folds = _foldsAll || Ascii.IsValid(alternate);
        foreach (byte c in alternate)
        {
            uint lower = folds && c is >= (byte)'A' and <= (byte)'Z' ? (uint)(c | 0x20) : c;
            hash = unchecked((hash ^ lower) * 16777619);
        }

        return unchecked((int)hash);
    }
}
