namespace Graft.Archive;

/// <summary>The archiving status of this node.</summary>
/// <param name="Behind">
/// The upload lag: how long the oldest entry that isn't uploaded yet has waited. Zero if there is none.
/// </param>
/// <param name="Since">When the problem began. Null if archiving is healthy or the grace period hasn't elapsed.</param>
/// <param name="Trouble">A description of the problem and the remedy, or empty.</param>
internal sealed record ArchiveHealth(TimeSpan Behind, DateTimeOffset? Since, string Trouble)
{
    /// <summary>The grace period for failed or slow uploads that have worked before.</summary>
    internal static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(60);
}
