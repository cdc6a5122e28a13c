using Graft.Consensus;
using Graft.Storage;
using Microsoft.Extensions.Logging;

namespace Graft;

/// <summary>Records a group's failed or unreadable snapshots, and decides when to take another one.</summary>
internal sealed partial class SnapshotRetries(GroupServices services, GroupId group)
{
    private const int PauseSecondsMax = 60;

    // The message is part of every health report, and may quote the application's data.
    private const int MessageLengthMax = 500;

    private const string JsonLibrary = "System.Text.Json";

    // Without a pause, a disk that keeps corrupting data would cause snapshots to be rewritten endlessly.
    private static readonly TimeSpan RetakePause = TimeSpan.FromMinutes(1);

    private volatile string? _failure;

    /// <summary>Why the last snapshot failed, or null if no retry is pending. Thread-safe.</summary>
    internal string? Failure => _failure;

    /// <summary>The number of consecutive failures.</summary>
    internal int Failures { get; private set; }

    internal Instant RetryAt { get; private set; } = Instant.Never;

    /// <summary>The snapshot that couldn't be read, until another one is written.</summary>
    internal EntryId? Unreadable { get; private set; }

    /// <summary>The earliest time at which another unreadable snapshot is replaced.</summary>
    internal Instant RetakeAt { get; private set; }

    /// <summary>Returns whether a state machine threw this exception to opt out of snapshots.</summary>
    /// <remarks>
    /// System.Text.Json throws the same type for a value that it can't serialize. The stack trace is checked too,
    /// because the source of an exception may be unknown under Native AOT.
    /// </remarks>
    internal static bool IsOptOut(Exception exception, bool hasSnapshot) =>
        exception is NotSupportedException
        && !hasSnapshot
        && exception.Source?.StartsWith(JsonLibrary, StringComparison.Ordinal) != true
        && exception.StackTrace?.Contains($" {JsonLibrary}.", StringComparison.Ordinal) != true;

    /// <summary>Returns whether the pause after a failure is still in effect.</summary>
    internal bool IsBackingOff(Instant now) => Failures > 0 && now < RetryAt;

    /// <summary>Logs a failure, and schedules the next attempt.</summary>
    internal void OnFailed(Exception failure, Instant now)
    {
        string reason = $"{failure.GetType().Name}: {failure.Message}";
        services.Events?.Write(logger => SnapshotFailed(logger, group, reason, failure));
        if (failure is SnapshotException { Error: SnapshotError.NoSpace } or DiskException { Error: DiskError.NoSpace })
        {
            // A full disk has its own condition, and SpaceReclaimer retries once a snapshot fits.
            Reset();
            return;
        }

        _failure = reason.Length > MessageLengthMax ? $"{reason[..MessageLengthMax]}..." : reason;
        RetryAt = now + TimeSpan.FromSeconds(Math.Min(1 << Math.Min(Failures++, 30), PauseSecondsMax));
    }

    /// <summary>Forgets the failures, and cancels the retry.</summary>
    internal void Reset() => (_failure, Failures, RetryAt) = (null, 0, Instant.Never);

    internal void OnUnreadable(EntryId last, Instant now) => (Unreadable, RetakeAt) = (last, now + RetakePause);

    internal void OnWritten() => Unreadable = null;

    [LoggerMessage(
        1240,
        LogLevel.Error,
        "Failed to take a snapshot of {Group}. The log is kept, and the snapshot will be retried. {Reason}"
    )]
    private static partial void SnapshotFailed(ILogger logger, GroupId group, string reason, Exception thrown);
}
