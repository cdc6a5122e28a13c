using System.Threading.Tasks.Sources;
using Graft.Network;

namespace Graft.Sqlite;

/// <summary>A query that is waiting for a reader. Thread-safe.</summary>
/// <param name="asker">The principal that sent the query.</param>
/// <param name="isStream">Whether the result is streamed at the consumer's pace.</param>
/// <param name="number">The query's sequence number among all queries that have waited.</param>
internal sealed class WaitingQuery(QueryPrincipal asker, bool isStream, long number)
    : IValueTaskSource<(ReaderPool, Reader)>,
        ILongWork
{
    private ManualResetValueTaskSourceCore<(ReaderPool, Reader)> _source = new()
    {
        RunContinuationsAsynchronously = true,
    };
    private (ReaderPool, Reader) _admitted;
    private bool _hasEnded;

    bool ILongWork.IsUrgent => false;

    internal QueryPrincipal Asker => asker;

    internal bool IsStream => isStream;

    internal long Number => number;

    /// <summary>Waits for a reader. Call only once.</summary>
    internal ValueTask<(ReaderPool Pool, Reader Reader)> WaitAsync() => new(this, _source.Version);

    /// <summary>Resumes the query, on the <see cref="QueryThreads"/> if possible, and never within this call.</summary>
    /// <returns>False if the wait has already ended.</returns>
    internal bool TryAdmit(ReaderPool pool, Reader reader)
    {
        if (Interlocked.Exchange(ref _hasEnded, true))
        {
            return false;
        }

        _admitted = (pool, reader);
        if (!QueryThreads.Shared.TryAdd(this))
        {
            PassOn();
        }

        return true;
    }

    /// <summary>Fails the wait, unless it has already ended.</summary>
    internal void Fail(Exception exception)
    {
        if (!Interlocked.Exchange(ref _hasEnded, true))
        {
            _source.SetException(exception);
        }
    }

    public void PassOn() => _source.SetResult(_admitted);

    void IThreadPoolWorkItem.Execute()
    {
        _source.RunContinuationsAsynchronously = false;
        _source.SetResult(_admitted);
    }

    public (ReaderPool, Reader) GetResult(short token) => _source.GetResult(token);

    public ValueTaskSourceStatus GetStatus(short token) => _source.GetStatus(token);

    public void OnCompleted(
        Action<object?> continuation,
        object? state,
        short token,
        ValueTaskSourceOnCompletedFlags flags
    ) => _source.OnCompleted(continuation, state, token, CallerContext.KeepSimulation(flags));
}
