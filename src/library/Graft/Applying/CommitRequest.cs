namespace Graft;

/// <summary>
/// A no-op request that forces a commit: the applier commits before every request other than a batch of entries or a
/// request to halt.
/// </summary>
internal sealed class CommitRequest
{
    internal static readonly CommitRequest Instance = new();
}
