namespace Graft.Sqlite;

/// <summary>One principal's readers and waiting queries. Managed by the pool.</summary>
/// <param name="asker">The principal.</param>
internal sealed class ReaderShare(QueryPrincipal asker)
{
    private readonly Queue<WaitingQuery> _queries = new();
    private readonly Queue<WaitingQuery> _streams = new();

    internal QueryPrincipal Asker => asker;

    /// <summary>The number of readers in use.</summary>
    internal int Busy { get; set; }

    /// <summary>The timestamp of the last query.</summary>
    internal long LastQueryAt { get; set; }

    /// <summary>The temporary disk space that the principal's queries are using.</summary>
    internal TemporaryShare Temporary { get; } = new();

    internal bool IsIdle => Busy == 0 && _queries.Count == 0 && _streams.Count == 0;

    internal void Add(WaitingQuery waiting) => (waiting.IsStream ? _streams : _queries).Enqueue(waiting);

    /// <summary>Gets the longest-waiting query of the given kind.</summary>
    internal bool TryPeek(bool isStream, out WaitingQuery? first) =>
        (isStream ? _streams : _queries).TryPeek(out first);

    internal void TakeFirst(bool isStream) => (isStream ? _streams : _queries).Dequeue();

    /// <summary>Removes and returns all waiting queries.</summary>
    internal IEnumerable<WaitingQuery> TakeAll()
    {
        while (_queries.TryDequeue(out WaitingQuery? next) || _streams.TryDequeue(out next))
        {
            yield return next;
        }
    }
}
