using System.Globalization;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>Finds the types and constraints under which a <c>DataTable</c> can store a result unchanged.</summary>
/// <remarks>
/// A <c>DataTable</c> converts each value to its column's type, while a SQLite column can hold any type regardless of
/// its declaration. Only the values themselves show which type is safe.
/// </remarks>
/// <param name="columns">The result's columns.</param>
internal sealed class ResultProfile(IReadOnlyList<SqlColumn> columns)
{
    // A double stores and prints all smaller integers exactly.
    private const long ExactLimit = 1_000_000_000_000_000;

    private static readonly string[] DecimalWords = ["DEC", "NUM", "MONEY"];
    private static readonly string[] TextWords = ["CHAR", "CLOB", "TEXT"];

    private readonly Kinds[] _kinds = new Kinds[columns.Count];
    private readonly List<SqlRows> _chunks = [];

    [Flags]
    private enum Kinds
    {
        None = 0,
        Null = 1,
        SmallInteger = 2,
        LargeInteger = 4,
        Real = 8,
        Text = 16,
        Blob = 32,
    }

    /// <summary>The approximate encoded size of the added rows, in bytes.</summary>
    internal long Size { get; private set; }

    /// <summary>Whether the caller will read rows that weren't added.</summary>
    internal bool IsPartial { get; set; }

    /// <summary>Whether the caller asked only for the schema, and further rows weren't fetched.</summary>
    internal bool IsSample { get; set; }

    internal void Add(SqlRows rows)
    {
        _chunks.Add(rows);
        for (int row = 0; row < rows.Count; row++)
        {
            ReadOnlySpan<SqlValue> values = rows[row];
            for (int ordinal = 0; ordinal < values.Length; ordinal++)
            {
                _kinds[ordinal] |= KindOf(values[ordinal]);
                Size += sizeof(int) + values[ordinal].Length;
            }
        }
    }

    internal bool HasNull(int ordinal) => _kinds[ordinal].HasFlag(Kinds.Null);

    /// <summary>Returns the storage class that can represent all values of a column, or null if none can.</summary>
    internal SqlValueKind? CommonKind(int ordinal)
    {
        string declared = columns[ordinal].DeclaredType;
        bool Has(string word) => declared.Contains(word, StringComparison.OrdinalIgnoreCase);
        SqlValueKind affinity = ResultRows.Affinity(declared);
        SqlValueKind? expected =
            affinity != SqlValueKind.Text || Array.Exists(TextWords, Has) ? affinity
            : Array.Exists(DecimalWords, Has) ? SqlValueKind.Real
            : null;

        // A decimal column stores whole amounts as integers, but the application may add other amounts to the table.
        bool allowsFractions = expected == SqlValueKind.Real;
        return (_kinds[ordinal] & ~Kinds.Null) switch
        {
            _ when IsPartial || (IsSample && expected is null) => null,
            Kinds.None => expected,
            Kinds.SmallInteger => allowsFractions ? SqlValueKind.Real : SqlValueKind.Integer,
            Kinds.LargeInteger or (Kinds.SmallInteger | Kinds.LargeInteger) when !allowsFractions =>
                SqlValueKind.Integer,
            Kinds.Real or (Kinds.Real | Kinds.SmallInteger) => SqlValueKind.Real,
            Kinds.Text => SqlValueKind.Text,
            Kinds.Blob => SqlValueKind.Blob,
            _ => null,
        };
    }

    /// <summary>
    /// Whether a <c>DataTable</c> can distinguish all rows by some columns. Unlike SQLite, it ignores case and trailing
    /// spaces, and treats NULLs as equal (<c>DataTable.Compare</c>).
    /// </summary>
    internal bool IsDistinct(params int[] ordinals)
    {
        const CompareOptions Options =
            CompareOptions.IgnoreCase | CompareOptions.IgnoreKanaType | CompareOptions.IgnoreWidth;
        var keys = new HashSet<string>(StringComparer.Create(CultureInfo.CurrentCulture, Options));
        return Array.TrueForAll(ordinals, ordinal => !HasNull(ordinal) && CommonKind(ordinal) is not null)
            && !(IsSample && Array.Exists(ordinals, ordinal => CommonKind(ordinal) == SqlValueKind.Text))
            && _chunks.TrueForAll(rows =>
                Enumerable
                    .Range(0, rows.Count)
                    .All(row => keys.Add(string.Join('|', ordinals.Select(ordinal => KeyOf(rows[row][ordinal])))))
            );
    }

    private static string KeyOf(in SqlValue value) =>
        value.Kind == SqlValueKind.Blob
            ? Convert.ToHexString(value.Bytes.Span)
            : StoredValue.ToText(value).TrimEnd(' ', '\u3000');

    private static Kinds KindOf(in SqlValue value) =>
        value.Kind switch
        {
            SqlValueKind.Null => Kinds.Null,
            SqlValueKind.Integer when value.Integer is > -ExactLimit and < ExactLimit => Kinds.SmallInteger,
            SqlValueKind.Integer => Kinds.LargeInteger,
            SqlValueKind.Real => Kinds.Real,
            SqlValueKind.Text => Kinds.Text,
            _ => Kinds.Blob,
        };
}
