namespace Graft.Archive;

/// <summary>Tracks when a run of consecutive failures began, and the latest error. Thread-safe.</summary>
internal sealed class FailureTracker
{
    private readonly Lock _gate = new();
    private DateTimeOffset? _since;
    private string _reason = "";
    private bool _hasSucceeded;

    /// <summary>
    /// The current failure, or null. <c>HasWorked</c> is false if the operation has never succeeded, in which case a
    /// quick recovery is unlikely.
    /// </summary>
    internal (DateTimeOffset Since, string Why, bool HasWorked)? Now
    {
        get
        {
            lock (_gate)
            {
                return _since is { } since ? (since, _reason, _hasSucceeded) : null;
            }
        }
    }

    internal void Fail(string reason, DateTimeOffset now)
    {
        lock (_gate)
        {
            _since ??= now;
            _reason = reason;
        }
    }

    internal void Succeed()
    {
        lock (_gate)
        {
            (_since, _hasSucceeded) = (null, true);
        }
    }
}
