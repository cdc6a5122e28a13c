namespace Graft.Sqlite;

/// <summary>The replicated definition and progress of a webhook.</summary>
/// <param name="Name">The name that operators use.</param>
/// <param name="Id">A random value that keeps message IDs unique if a name is used again.</param>
/// <param name="Url">The receiver's URL.</param>
/// <param name="Tables">The tables whose changes are sent; empty for all tables.</param>
/// <param name="Secret">The signing key, in Base64.</param>
internal sealed record Webhook(string Name, string Id, string Url, IReadOnlyList<string> Tables, string Secret)
{
    /// <summary>Starts at 1 and increases with each change by an administrator.</summary>
    internal long Revision { get; init; } = 1;

    /// <summary>The ID of the cluster that may send. A cluster that was created from a copy sends nothing.</summary>
    internal ulong Cluster { get; init; }

    /// <summary>The key before the last rotation, or empty.</summary>
    internal string PreviousSecret { get; init; } = "";

    /// <summary>The time until which messages are also signed with <see cref="PreviousSecret"/>.</summary>
    internal DateTimeOffset? PreviousSecretExpires { get; init; }

    internal WebhookProgress Progress { get; init; } = new(0);

    /// <summary>Returns only the name, which keeps the secrets out of logs.</summary>
    public override string ToString() => Name;
}
