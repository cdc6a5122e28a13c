using Graft.Archive;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Tracks whether a database of a <c>graft run</c> application is corrupt. The log reproduces the application's pages,
/// so the archive's newest restore point is then corrupt too.
/// </summary>
/// <remarks><see cref="PollAsync"/> must not run concurrently. The other members are thread-safe.</remarks>
/// <param name="findDamage">Checks all databases, and returns the first corruption or null.</param>
/// <param name="log">Receives newly found corruption.</param>
/// <param name="time">The clock.</param>
internal sealed class ApplicationCheck(
    Func<CancellationToken, Task<string?>> findDamage,
    Action<string> log,
    TimeProvider time
)
{
    // The pause after a check is at least this multiple of its duration. A repair should clear the alert sooner.
    private const int PauseRatio = 100;
    private const int PauseRatioIfDamaged = 10;

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private volatile string? _damage;
    private long _started;
    private long _reported;
    private (long At, TimeSpan Duration)? _lastPoll;
    private LogIndex? _checked;

    /// <summary>The corruption that the last check found, or null.</summary>
    internal string? Damage => _damage;

    /// <summary>Checks the databases now.</summary>
    /// <returns>The first corruption found, or null if there is none.</returns>
    /// <exception cref="ArchiveException">A database could not be read.</exception>
    internal async Task<string?> CheckAsync(CancellationToken cancellationToken)
    {
        long number = Interlocked.Increment(ref _started);
        string? found;
        try
        {
            found = await findDamage(cancellationToken);
        }
        catch (DatabaseFileException exception)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new ArchiveException(
                ArchiveError.Failed,
                $"The application's databases could not be checked: {exception.Message}"
            );
        }

        bool isNew = false;
        lock (_gate)
        {
            // Checks may overlap, and one that started earlier has read an older state.
            if (number > _reported)
            {
                isNew = _damage is null;
                (_reported, _damage) = (number, found);
            }
        }

        if (isNew && found is not null)
        {
            log(found);
        }

        return found;
    }

    /// <summary>Checks the databases if a check is due and the log has advanced since the last one.</summary>
    /// <param name="applied">The applied index of the application's log.</param>
    /// <param name="cancellationToken">Cancels the check.</param>
    internal async Task PollAsync(LogIndex applied, CancellationToken cancellationToken)
    {
        if (applied == _checked || !IsDue())
        {
            return;
        }

        long started = time.GetTimestamp();
        try
        {
            await CheckAsync(cancellationToken);
            _checked = applied;
        }
        catch (Exception exception) when (exception is ArchiveException or GraftException)
        {
            // A read error doesn't indicate corruption, so keep the last result.
            log(exception.Message);
        }

        _lastPoll = (time.GetTimestamp(), time.GetElapsedTime(started));
    }

    private bool IsDue()
    {
        if (_lastPoll is not { } last)
        {
            return true;
        }

        TimeSpan pause = time.GetElapsedTime(last.At);
        return _damage is null
            ? pause >= Interval && pause >= last.Duration * PauseRatio
            : pause >= last.Duration * PauseRatioIfDamaged;
    }
}
