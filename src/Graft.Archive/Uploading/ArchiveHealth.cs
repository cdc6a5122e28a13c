namespace Graft.Archive;

/// <summary>The archiving status of this node.</summary>
/// <param name="Behind">
/// The archive lag: the age of the oldest entry that should be archived and isn't. Zero if there is none.
/// </param>
/// <param name="Since">When the problem began. Null if archiving is healthy or the grace period hasn't elapsed.</param>
/// <param name="Trouble">A description of the problem and the remedy, or empty.</param>
internal sealed record ArchiveHealth(TimeSpan Behind, DateTimeOffset? Since, string Trouble)
{
    /// <summary>The grace period. Shorter problems need no operator attention.</summary>
    internal static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(60);
}
