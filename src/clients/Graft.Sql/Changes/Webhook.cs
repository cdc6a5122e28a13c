namespace Graft.Sqlite;

/// <summary>The replicated definition and progress of a webhook.</summary>
/// <param name="Name">The name that operators use.</param>
/// <param name="Id">A random value that keeps message IDs unique if a name is used again.</param>
/// <param name="Url">The receiver's URL.</param>
/// <param name="Tables">The tables whose changes are sent; empty for all tables.</param>
/// <param name="Secret">The signing key, in Base64.</param>
internal sealed record Webhook(string Name, string Id, string Url, IReadOnlyList<string> Tables, string Secret)
{
    /// <summary>
    /// Starts at 1. Increases with each change by an administrator, and when the leader adds a part limit or begins a
    /// copy. Progress that is reported for an earlier revision is ignored.
    /// </summary>
    internal long Revision { get; init; } = 1;

    /// <summary>The ID of the cluster that may send. A cluster that was created from a copy sends nothing.</summary>
    internal ulong Cluster { get; init; }

    /// <summary>The key before the last rotation, or empty.</summary>
    internal string PreviousSecret { get; init; } = "";

    /// <summary>The time until which messages are also signed with <see cref="PreviousSecret"/>.</summary>
    internal DateTimeOffset? PreviousSecretExpires { get; init; }

    /// <summary>Whether each reset is replaced by a copy of the tables.</summary>
    internal bool IncludesRows { get; init; }

    /// <summary>
    /// The limits on the size of messages, in stream order. Earlier limits are kept, so that a repeated transaction is
    /// split as it was the first time.
    /// </summary>
    internal IReadOnlyList<WebhookPartLimit> PartLimits { get; init; } = [];

    /// <summary>
    /// The message that was last split. The receiver has accepted the earlier parts of that transaction, which aren't
    /// repeated: if its body limit was lowered since, they would be split too, and arrive again under new IDs.
    /// </summary>
    internal (long Position, long Part) SplitAt { get; init; }

    internal WebhookProgress Progress { get; init; } = new(0);

    /// <summary>Adds a limit that is lower than the one at its place, and removes those that it replaces.</summary>
    internal Webhook WithLimit(WebhookPartLimit limit) =>
        this with
        {
            SplitAt = (limit.Position, limit.Part),
            PartLimits =
            [
                .. PartLimits.Where(each => !limit.AppliesTo(each.Position, each.Part)),
                limit,
                .. PartLimits.Where(each => each.Bytes < limit.Bytes),
            ],
        };

    /// <summary>Returns only the name, which keeps the secrets out of logs.</summary>
    public override string ToString() => Name;
}
