using System.Diagnostics.CodeAnalysis;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>An LRU cache of clients' prepared statements, keyed by SQL text.</summary>
/// <remarks>
/// No result may depend on whether a statement was cached. So traits are stored with each statement, and the cache is
/// cleared when the schema changes.
/// </remarks>
internal sealed class StatementCache(int capacity) : IDisposable
{
    private readonly Dictionary<byte[], LinkedListNode<CachedStatement>> _byText = new(new TextComparer());
    private readonly LinkedList<CachedStatement> _used = new();

    /// <summary>
    /// Whether the cache is bypassed. Statements prepared in this mode are authorized for one account, and a cache hit
    /// would skip that check.
    /// </summary>
    internal bool IsPaused { get; set; }

    /// <summary>
    /// A trivial statement on the same connection, used to detect expiry. If set, the cache never returns an expired
    /// statement.
    /// </summary>
    /// <remarks>
    /// <c>ANALYZE</c> and some pragmas expire all statements of a connection (sqlite3ExpirePreparedStatements in
    /// vdbeaux.c). SQLite recompiles an expired statement at the next run, under that run's value size limit, so the
    /// statement can fail where a newly prepared one succeeds. The probe expires together with the cached statements.
    /// </remarks>
    internal SqliteStatement? ExpiryProbe { get; set; }

    public void Dispose() => Clear();

    internal bool TryGet(ReadOnlySpan<byte> sql, [NotNullWhen(true)] out CachedStatement? statement)
    {
        ExpiryProbe?.Run();
        if (ExpiryProbe?.TakeRecompiled() == true)
        {
            Clear();
        }

        if (
            IsPaused
            || !_byText
                .GetAlternateLookup<ReadOnlySpan<byte>>()
                .TryGetValue(sql, out LinkedListNode<CachedStatement>? node)
        )
        {
            statement = null;
            return false;
        }

        _used.Remove(node);
        _used.AddFirst(node);
        statement = node.Value;
        return true;
    }

    /// <summary>
    /// Adds a statement, evicting the least recently used one if the cache is full. While the cache is paused,
    /// finalizes the statement instead.
    /// </summary>
    internal void Add(CachedStatement statement)
    {
        if (IsPaused)
        {
            statement.Statement.Dispose();
            return;
        }

        if (_byText.Count == capacity)
        {
            LinkedListNode<CachedStatement> last = _used.Last!;
            _used.RemoveLast();
            _byText.Remove(last.Value.Sql);
            last.Value.Statement.Dispose();
        }

        _byText.Add(statement.Sql, _used.AddFirst(statement));
    }

    internal void Clear()
    {
        foreach (CachedStatement statement in _used)
        {
            statement.Statement.Dispose();
        }

        _used.Clear();
        _byText.Clear();
    }

    private sealed class TextComparer
        : IEqualityComparer<byte[]>,
            IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
    {
        public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

        public int GetHashCode(byte[] obj) => GetHashCode(obj.AsSpan());

        public byte[] Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();

        public bool Equals(ReadOnlySpan<byte> alternate, byte[] other) => alternate.SequenceEqual(other);

        public int GetHashCode(ReadOnlySpan<byte> alternate) => unchecked((int)Crc32C.Of(alternate));
    }
}
