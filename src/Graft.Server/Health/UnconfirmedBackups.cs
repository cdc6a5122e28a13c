namespace Graft.Server;

/// <summary>The backups that were sent in full, and whose clients have yet to store and verify them.</summary>
internal sealed class UnconfirmedBackups
{
    private const int CountMax = 64;

    private readonly Lock _gate = new();
    private readonly List<string> _ids = [];

    internal void Add(string id)
    {
        lock (_gate)
        {
            _ids.Add(id);
            _ids.RemoveRange(0, Math.Max(0, _ids.Count - CountMax));
        }
    }

    /// <summary>Removes a backup, and returns whether it was known.</summary>
    internal bool Remove(string id)
    {
        lock (_gate)
        {
            return _ids.Remove(id);
        }
    }
}
