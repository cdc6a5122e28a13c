using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Holds the parameter values of one item (SQL text) of a request, and binds them to the item's statements in order.
/// </summary>
internal sealed class ParameterBinder(SqlErrors errors, bool skipsConnection = false)
{
    private const int KeptValuesMax = 4096;
    private const int BytesPerValue = 48;

    // A linear search of this many values is faster than building an index.
    private const int SearchedValuesMax = 16;

    // A client that expects a single SQLite connection must see the last_insert_rowid() and changes() of its earlier
    // requests. So the server passes those values as parameters of the first item.
    private static readonly byte[] LastRowIdName = [.. "graft_last_insert_rowid"u8];
    private static readonly byte[] ChangesName = [.. "graft_changes"u8];

    private readonly List<(ReadOnlyMemory<byte> Name, SqlValue Value)> _values = [];
    private readonly CountingComparer _comparer = new();
    private Dictionary<ReadOnlyMemory<byte>, int>? _byName;
    private int _next;

    /// <summary>The number of name comparisons so far.</summary>
    internal long Comparisons => _comparer.Comparisons;

    /// <summary>
    /// The error code of the last failed <see cref="TryBind"/>: SQLite's code, or 25 (SQLITE_RANGE) if a value is
    /// missing.
    /// </summary>
    internal int Code { get; private set; }

    /// <summary>The error message of the last failed <see cref="TryBind"/>; null to use SQLite's message.</summary>
    internal string? Message { get; private set; }

    /// <summary>The length of the longest value in bytes.</summary>
    internal int Longest { get; private set; }

    /// <summary>The initial value for <c>last_insert_rowid()</c>; null if the item does not specify one.</summary>
    internal long? LastRowId => Counter(LastRowIdName);

    /// <summary>The initial value for <c>changes()</c>; null if the item does not specify one.</summary>
    internal long? Changes => Counter(ChangesName);

    /// <inheritdoc cref="SqlStatement.ExpectedRowCount"/>
    internal long? ExpectedRowCount { get; private set; }

    /// <summary>Removes all values.</summary>
    internal void Clear()
    {
        _values.Clear();
        _values.Capacity = Math.Min(_values.Capacity, KeptValuesMax);
        (_next, _byName, Longest, ExpectedRowCount) = (0, null, 0, null);
    }

    /// <summary>Reads the values of the current item.</summary>
    internal void Begin(ref SqlItemReader items)
    {
        Clear();
        ExpectedRowCount = items.ExpectedRowCount;
        while (items.ReadParameter(out ReadOnlyMemory<byte> name, out SqlValue value))
        {
            if (!skipsConnection || !name.Span.SequenceEqual(ConnectionParameter.Name))
            {
                Add(name, value);
            }
        }
    }

    /// <summary>Adds a value, which is positional if the name is empty.</summary>
    internal void Add(ReadOnlyMemory<byte> name, SqlValue value)
    {
        if (_values.Count == _values.Capacity)
        {
            using HeapLimit.Reservation reservation = HeapLimit.ForStatement(2L * BytesPerValue * _values.Count);
            _values.EnsureCapacity(_values.Count + 1);
        }

        _values.Add((name, value));
        _byName = null;
        Longest = Math.Max(Longest, value.Length);
    }

    /// <summary>Binds a statement's parameters: named ones by name, the others in order.</summary>
    internal bool TryBind(SqliteStatement statement)
    {
        ReadOnlyMemory<byte> names = statement.ParameterNames;
        ReadOnlySpan<byte> bytes = names.Span;
        for (int position = 1, at = 0; at < bytes.Length; position++)
        {
            ReadOnlyMemory<byte> name = bytes[at] == 0 ? default : names.Slice(at, bytes[at..].IndexOf((byte)0));
            at += name.Length + 1;
            int index = name.IsEmpty ? NextPositional() : IndexOf(name);
            if (index < 0)
            {
                Code = ResultCode.Range;
                Message = name.IsEmpty
                    ? errors.MissingParameterValue(position)
                    : $"parameter {Encoding.UTF8.GetString(name.Span)} has no value";
                return false;
            }

            Code = statement.Bind(position, _values[index].Value);
            if (Code != ResultCode.Ok)
            {
                Message = null;
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Whether any positional values were left unused. Named values may be meant for another SQL text.
    /// </summary>
    internal bool HasUnused() => NextPositional() >= 0;

    private long? Counter(byte[] name) =>
        Search(name) is >= 0 and var at && _values[at].Value is { Kind: SqlValueKind.Integer } value
            ? value.Integer
            : null;

    private int NextPositional()
    {
        while (_next < _values.Count)
        {
            if (_values[_next++].Name.IsEmpty)
            {
                return _next - 1;
            }
        }

        return -1;
    }

    // If several values have the same name, the first one applies.
    private int IndexOf(ReadOnlyMemory<byte> name) =>
        _values.Count <= SearchedValuesMax ? Search(name) : (_byName ??= BuildIndex()).GetValueOrDefault(name, -1);

    private int Search(ReadOnlyMemory<byte> name)
    {
        for (int i = 0; i < _values.Count; i++)
        {
            if (_comparer.Equals(_values[i].Name, name))
            {
                return i;
            }
        }

        return -1;
    }

    private Dictionary<ReadOnlyMemory<byte>, int> BuildIndex()
    {
        using HeapLimit.Reservation reservation = HeapLimit.ForStatement((long)BytesPerValue * _values.Count);
        var byName = new Dictionary<ReadOnlyMemory<byte>, int>(_values.Count, _comparer);
        for (int i = 0; i < _values.Count; i++)
        {
            byName.TryAdd(_values[i].Name, i);
        }

        return byName;
    }

    private sealed class CountingComparer : IEqualityComparer<ReadOnlyMemory<byte>>
    {
        internal long Comparisons { get; private set; }

        public bool Equals(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y)
        {
            Comparisons++;
            return x.Length == y.Length && x.Span.SequenceEqual(y.Span);
        }

        // A client could choose names that collide under a fixed hash function. No result depends on the hash.
#pragma warning disable RS0030
        public int GetHashCode(ReadOnlyMemory<byte> obj)
        {
            var hash = new HashCode();
            hash.AddBytes(obj.Span);
            return hash.ToHashCode();
        }
#pragma warning restore RS0030
    }
}
