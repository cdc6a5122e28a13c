using Graft.Storage;

namespace Graft.Pages;

/// <summary>Records that a store has failed or was closed. Both are permanent. Thread-safe.</summary>
internal sealed class StoreHealth(StoreDirectory directory)
{
    private readonly Lock _gate = new();
    private volatile PageStoreException? _failure;
    private volatile bool _isClosed;

    /// <summary>Called for the first failure.</summary>
    internal Action<PageStoreException>? OnFailure { get; set; }

    internal PageStoreException? Failure => _failure;

    internal bool IsUsable => _failure is null && !_isClosed;

    /// <summary>Returns whether a read failed, as on a bad sector, which a restart would not fix.</summary>
    internal static bool IsUnreadable(DiskException failure) =>
        failure.Error == DiskError.Failed && string.Equals(failure.Operation, "read", StringComparison.Ordinal);

    internal void ThrowIfUnusable()
    {
        if (_failure is { } failure)
        {
            // A new exception each time, because threads must not share a stack trace.
            throw new PageStoreException(failure.Message, failure.IsStateLost, failure.InnerException);
        }

        ObjectDisposedException.ThrowIf(_isClosed, this);
    }

    /// <summary>After this call, no failure changes the directory, which may belong to another store by then.</summary>
    internal void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
        }
    }

    /// <summary>Stops the store after a failed disk call, and returns the exception to throw.</summary>
    /// <remarks>
    /// After a failed fsync nobody can know which data reached the disk, so the store is given up, as after a failed
    /// read. Other failures leave the files in a state that a crash could also have left.
    /// </remarks>
    internal PageStoreException Fail(DiskException failure) =>
        failure.IsFlush || IsUnreadable(failure) ? GiveUp(failure.Message, failure) : Stop(failure);

    /// <summary>Stops the store without discarding its state, and returns the exception to throw.</summary>
    internal PageStoreException Stop(Exception cause) =>
        Record(new($"The page store has stopped. Fix the cause and restart the node: {cause.Message}", false, cause));

    /// <summary>Stops the store so that the next open finds no state, and returns the exception to throw.</summary>
    internal PageStoreException GiveUp(string reason, Exception? cause = null) =>
        Record(new($"The page store is damaged. Check the disk: {reason}", true, cause));

    private PageStoreException Record(PageStoreException failure)
    {
        bool isFirst;
        lock (_gate)
        {
            if (_isClosed)
            {
                return failure;
            }

            isFirst = _failure is null;
            if (isFirst || (failure.IsStateLost && !_failure!.IsStateLost))
            {
                _failure = failure;
                if (failure.IsStateLost)
                {
                    MarkGivenUp();
                }
            }
        }

        if (isFirst)
        {
            OnFailure?.Invoke(failure);
        }

        return failure;
    }

    private void MarkGivenUp()
    {
        try
        {
            directory.Rename(StoreNames.Control, StoreNames.GivenUp);
            directory.Flush();
        }
        catch (DiskException)
        {
            // Safe even so: the next open writes everything that was not durable again, and pages are verified on read.
        }
    }
}
