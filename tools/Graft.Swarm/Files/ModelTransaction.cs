namespace Graft.Swarm;

/// <summary>A commit of a database in the directory, or the first send of a promoted file's pages.</summary>
/// <param name="Before">The contents before the commit.</param>
/// <param name="Pages">All pages of the database.</param>
/// <param name="IsFirst">Whether no pages have been accepted since the promotion.</param>
/// <param name="Decide">Receives whether the cluster accepted the pages.</param>
internal sealed record ModelTransaction(byte[] Before, byte[] Pages, bool IsFirst, Action<bool> Decide)
{
    internal const int PageSize = 512;

    /// <summary>The outcome, or null while the commit is waiting.</summary>
    internal bool? IsAccepted { get; set; }
}
