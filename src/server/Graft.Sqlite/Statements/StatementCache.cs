using System.Diagnostics.CodeAnalysis;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>An LRU cache of clients' prepared statements, keyed by SQL text, account and client functions.</summary>
/// <remarks>
/// No result may depend on whether a statement was cached. So traits are stored with each statement, and the cache is
/// cleared when the schema changes.
/// </remarks>
internal sealed class StatementCache(int capacity) : IDisposable
{
    private readonly Dictionary<Key, LinkedListNode<(Key Key, CachedStatement Cached)>> _byKey = new(new KeyComparer());
    private readonly LinkedList<(Key Key, CachedStatement Cached)> _used = new();
    private Account? _account;

    /// <summary>Whether the cache is bypassed.</summary>
    internal bool IsPaused { get; private set; }

    /// <summary>The functions that the statements which are found and added from now on don't call.</summary>
    internal ClientFunctions? ClientFunctions { get; set; }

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

    /// <summary>Selects the account whose statements are found and added from now on.</summary>
    /// <remarks>
    /// A hit skips authorization. An <see cref="Account"/> is immutable, so after a change of permissions the account
    /// is another object, which finds none of the earlier statements.
    /// </remarks>
    /// <param name="rights">The account's permissions; null if unrestricted.</param>
    /// <param name="isPaused">Whether to bypass the cache.</param>
    internal void Select(StatementRights? rights, bool isPaused = false) =>
        (_account, IsPaused) = (rights?.Account, isPaused || rights is { Account: null });

    internal bool TryGet(ReadOnlySpan<byte> sql, [NotNullWhen(true)] out CachedStatement? statement)
    {
        ExpiryProbe?.Run();
        if (ExpiryProbe?.TakeRecompiled() == true)
        {
            Clear();
        }

        if (
            IsPaused
            || !_byKey
                .GetAlternateLookup<Lookup>()
                .TryGetValue(
                    new Lookup(sql, _account, ClientFunctions),
                    out LinkedListNode<(Key Key, CachedStatement Cached)>? node
                )
        )
        {
            statement = null;
            return false;
        }

        _used.Remove(node);
        _used.AddFirst(node);
        statement = node.Value.Cached;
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

        if (_byKey.Count == capacity)
        {
            (Key oldest, CachedStatement evicted) = _used.Last!.Value;
            _used.RemoveLast();
            _byKey.Remove(oldest);
            evicted.Statement.Dispose();
        }

        var key = new Key(statement.Sql, _account, ClientFunctions);
        _byKey.Add(key, _used.AddFirst((key, statement)));
    }

    internal void Clear()
    {
        foreach ((_, CachedStatement statement) in _used)
        {
            statement.Statement.Dispose();
        }

        _used.Clear();
        _byKey.Clear();
    }

    private readonly record struct Key(byte[] Sql, Account? Account, ClientFunctions? Functions);

    private readonly ref struct Lookup(ReadOnlySpan<byte> sql, Account? account, ClientFunctions? functions)
    {
        internal ReadOnlySpan<byte> Sql { get; } = sql;

        internal Account? Account { get; } = account;

        internal ClientFunctions? Functions { get; } = functions;
    }

    private sealed class KeyComparer : IEqualityComparer<Key>, IAlternateEqualityComparer<Lookup, Key>
    {
        public bool Equals(Key x, Key y) => Equals(new Lookup(x.Sql, x.Account, x.Functions), y);

        public int GetHashCode(Key obj) => GetHashCode(new Lookup(obj.Sql, obj.Account, obj.Functions));

        public Key Create(Lookup alternate) => new(alternate.Sql.ToArray(), alternate.Account, alternate.Functions);

        public bool Equals(Lookup alternate, Key other) =>
            ReferenceEquals(alternate.Account, other.Account)
            && alternate.Functions == other.Functions
            && alternate.Sql.SequenceEqual(other.Sql);

        public int GetHashCode(Lookup alternate) => unchecked((int)Crc32C.Of(alternate.Sql));
    }
}
