using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>
/// Tracks whether the database has structural damage. Under effects replication the log reproduces that damage, so the
/// newest point can't be restored although all objects are intact.
/// </summary>
/// <remarks>
/// A node forgets damage when it restarts, but its newest snapshot records the result of the structural check.
/// <see cref="PollAsync"/> must not run concurrently. The other members are thread-safe.
/// </remarks>
internal sealed class DamageWatch(IArchivedGroup group, Uptime clock)
{
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromMinutes(10);

    private volatile bool _isInSnapshot;
    private volatile Finding? _found;
    private TimeSpan? _checkedAt;

    /// <summary>The problem to alert on, and when it was found; null if no damage is known.</summary>
    internal (DateTimeOffset Since, string Why)? Trouble =>
        _found is { } found
            ? (
                clock.ToWallClock(found.At),
                "The database is damaged, and so is the archive's newest restore point. The archive keeps the last "
                    + "intact base snapshot and all entries after it. Restore a point before the damage with "
                    + "'graft restore ARCHIVE --at TIME'."
            )
            : null;

    /// <summary>Returns whether a newly opened snapshot of the current state failed the structural check.</summary>
    internal bool Inspect(SnapshotReader snapshot)
    {
        Span<byte> header = stackalloc byte[EffectsImageHeader.Bytes];
        return _isInSnapshot =
            SystemState.ReadEffectsImage(snapshot, header) == header.Length
            && header.StartsWith(EffectsImageHeader.Magic)
            && EffectsImageHeader.Read(header).IsDamaged;
    }

    /// <summary>Updates <see cref="Trouble"/>. Call about once a second.</summary>
    internal async Task PollAsync(CancellationToken cancellation)
    {
        if (_checkedAt is null)
        {
            _checkedAt = clock.Now - RecheckInterval;
            await InspectNewestAsync();
        }

        if (group.Damage is not null)
        {
            // The node knows, and also notices when the database is replaced.
            _isInSnapshot = false;
        }
        else if (_isInSnapshot && clock.Now - _checkedAt >= RecheckInterval)
        {
            // The database may have been replaced since that snapshot.
            _checkedAt = clock.Now;
            using SnapshotReader? current = await group.TakeSnapshotAsync(cancellation);
            _isInSnapshot = current is not null && Inspect(current);
        }

        _found = group.Damage is not null || _isInSnapshot ? _found ?? new(clock.Now) : null;
    }

    private async Task InspectNewestAsync()
    {
        try
        {
            using SnapshotReader? newest = await group.OpenSnapshotAsync();
            _isInSnapshot = newest is not null && Inspect(newest);
        }
        catch (SnapshotException)
        {
            // The snapshot is corrupt or was just replaced. The node checks the database for the next one.
        }
    }

    private sealed record Finding(TimeSpan At);
}
