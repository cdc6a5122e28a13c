namespace Graft.Sqlite;

/// <summary>The copies of rows that a node is sending, limited in number and idle time. Thread-safe.</summary>
/// <param name="time">The clock.</param>
/// <param name="newId">Generates an unguessable id.</param>
internal sealed class RowCopies(TimeProvider time, Func<ulong> newId)
{
    private const int CopiesMax = 32;

    // Leaves some copies for other accounts.
    private const int AccountCopiesMax = 24;

    private static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();

    // A copy is absent while a page of it is being read.
    private readonly Dictionary<long, RowCopy> _idle = [];

    // The account of each copy, whether idle or not.
    private readonly List<string?> _users = [];
    private bool _isClosed;

    internal int Count
    {
        get
        {
            lock (_gate)
            {
                return _users.Count;
            }
        }
    }

    /// <summary>Starts a copy, which must be passed to <see cref="Keep"/> or <see cref="End"/>.</summary>
    /// <exception cref="ChangeStreamException">There are too many copies.</exception>
    internal RowCopy Begin(Func<Reader> open, string? user)
    {
        lock (_gate)
        {
            if (_users.Count >= CopiesMax)
            {
                throw ChangeErrors.TooManyCopies(CopiesMax);
            }

            int held = _users.Count(each => string.Equals(each, user, StringComparison.Ordinal));
            if (user is not null && held >= AccountCopiesMax)
            {
                throw ChangeErrors.TooManyCopiesOf(user, AccountCopiesMax);
            }

            _users.Add(user);
        }

        try
        {
            return new RowCopy(open(), user);
        }
        catch
        {
            Release(user);
            throw;
        }
    }

    /// <summary>
    /// Takes a user's idle copy, which must be passed to <see cref="Keep"/> or <see cref="End"/>; null if there is
    /// none.
    /// </summary>
    internal RowCopy? Take(long id, string? user)
    {
        lock (_gate)
        {
            return _idle.TryGetValue(id, out RowCopy? copy) && copy.User == user && _idle.Remove(id) ? copy : null;
        }
    }

    /// <summary>Keeps a copy for its next page.</summary>
    /// <returns>The id for <see cref="Take"/>, which is new for each page.</returns>
    internal long Keep(RowCopy copy)
    {
        long id = unchecked((long)newId());
        lock (_gate)
        {
            if (!_isClosed)
            {
                _idle.Add(id, copy);
                copy.Expiry?.Dispose();
                copy.Expiry = time.CreateTimer(_ => End(Take(id, copy.User)), null, IdleMax, Timeout.InfiniteTimeSpan);
                return id;
            }
        }

        End(copy);
        return id;
    }

    internal void End(RowCopy? copy)
    {
        if (copy is not null)
        {
            copy.Dispose();
            Release(copy.User);
        }
    }

    /// <summary>Ends all copies, and keeps no more.</summary>
    internal void Close()
    {
        RowCopy[] copies;
        lock (_gate)
        {
            (copies, _isClosed) = ([.. _idle.Values], true);
            _idle.Clear();
        }

        Array.ForEach(copies, End);
    }

    private void Release(string? user)
    {
        lock (_gate)
        {
            _users.Remove(user);
        }
    }
}
