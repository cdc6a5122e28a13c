using Graft.Consensus;

namespace Graft.Server;

/// <summary>The backups that were sent in full, and whose clients have yet to store and verify them.</summary>
internal sealed class UnconfirmedBackups
{
    private const int CountMax = 256;

    private readonly Lock _gate = new();
    private readonly List<(GroupId Group, string Id)> _ids = [];

    internal void Add(GroupId group, string id)
    {
        lock (_gate)
        {
            _ids.Add((group, id));
            _ids.RemoveRange(0, Math.Max(0, _ids.Count - CountMax));
        }
    }

    /// <summary>Removes a backup, and returns whether it was known.</summary>
    internal bool Remove(GroupId group, string id)
    {
        lock (_gate)
        {
            return _ids.Remove((group, id));
        }
    }
}
