using System.Text;

namespace Graft.Sqlite;

/// <summary>A row that violates a foreign key, identified by hashes.</summary>
/// <param name="Key">Hash of the foreign key's columns and the row's primary key.</param>
/// <param name="Value">Hash of the referencing values that have no parent row.</param>
internal readonly record struct ForeignKeyViolation(ulong Key, ulong Value)
{
    // FNV-1a (http://www.isthe.com/chongo/tech/comp/fnv/). All nodes must compute the same hashes.
    private const ulong Basis = 14695981039346656037;
    private const ulong Prime = 1099511628211;

    /// <summary>Orders by key, then by value.</summary>
    internal static IComparer<ForeignKeyViolation> Order { get; } =
        Comparer<ForeignKeyViolation>.Create(
            static (one, other) => (one.Key, one.Value).CompareTo((other.Key, other.Value))
        );

    /// <summary>Computes the key of a result row whose leading columns are the primary key.</summary>
    internal static ulong KeyOf(string columns, SqliteStatement row, int count) =>
        Hash(Add(Basis, Encoding.UTF8.GetBytes(columns)), row, 0, count);

    internal static ulong ValueOf(SqliteStatement row, int first, int count) => Hash(Basis, row, first, count);

    private static ulong Hash(ulong hash, SqliteStatement row, int first, int count)
    {
        for (int column = first; column < first + count; column++)
        {
            hash = row.Type(column) == SqlValueKind.Null ? Next(hash, 1) : Next(Add(hash, row.Bytes(column)), 0);
        }

        return hash;
    }

    private static ulong Add(ulong hash, ReadOnlySpan<byte> bytes)
    {
        foreach (byte one in bytes)
        {
            hash = Next(hash, one);
        }

        return hash;
    }

    private static ulong Next(ulong hash, byte one) => unchecked((hash ^ one) * Prime);
}
