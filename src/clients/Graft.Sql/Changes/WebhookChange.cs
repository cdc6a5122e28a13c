namespace Graft.Sqlite;

/// <summary>A replicated change to the webhooks.</summary>
internal abstract record WebhookChange
{
    /// <summary>Stores a webhook, if its revision is the next one.</summary>
    internal sealed record Put(Webhook Webhook) : WebhookChange;

    internal sealed record Remove(string Name) : WebhookChange;

    /// <summary>Records the leader's progress. Skips each webhook whose revision has changed since.</summary>
    internal sealed record Report(
        IReadOnlyList<(string Name, string Id, long Revision, WebhookProgress Progress)> Items
    ) : WebhookChange;
}
