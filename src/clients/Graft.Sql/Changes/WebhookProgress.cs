namespace Graft.Sqlite;

/// <summary>The cursor of a webhook, and the reason why the cursor isn't advancing.</summary>
/// <param name="Position">The position up to which the receiver has acknowledged all transactions.</param>
internal sealed record WebhookProgress(long Position)
{
    /// <summary>Whether nothing is sent until an administrator resumes the webhook.</summary>
    internal bool IsSuspended { get; init; }

    /// <summary>Whether the receiver needs a copy of the tables instead of the changes after the position.</summary>
    internal bool NeedsCopy { get; init; }

    /// <summary>Whether the receiver rejects the size of a message that can't be split.</summary>
    internal bool IsOversized { get; init; }

    /// <summary>Why the last attempt failed, or empty. Never contains the URL, which may hold a token.</summary>
    internal string Error { get; init; } = "";

    /// <summary>The time of the first of the consecutive failures.</summary>
    internal DateTimeOffset? FailingSince { get; init; }

    /// <summary>The position of the transaction that the receiver doesn't accept, or zero.</summary>
    internal long FailedPosition { get; init; }

    /// <summary>The commit time of the transaction that is being sent; null if the sender has caught up.</summary>
    internal DateTimeOffset? PendingSince { get; init; }

    /// <summary>Returns whether the difference should be replicated at once, unlike an advance of the cursor.</summary>
    internal bool DiffersInState(WebhookProgress other) => (Error, NeedsCopy) != (other.Error, other.NeedsCopy);
}
