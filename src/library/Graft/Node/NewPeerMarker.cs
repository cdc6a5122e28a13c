using Graft.Storage;

namespace Graft;

/// <summary>
/// Marks a node from before it joins until it is first ready, so that no crash lets it skip the startup steps of a new
/// node.
/// </summary>
internal sealed class NewPeerMarker(IDisk disk)
{
    private const string File = "new-peer";

    private volatile bool _exists = disk.FileExists(File);

    internal bool Exists => _exists;

    /// <exception cref="DiskException">The marker could not be written.</exception>
    internal static void Create(IDisk disk) => disk.ReplaceRootFile(File, []);

    /// <exception cref="DiskException">The marker could not be deleted.</exception>
    internal void Delete()
    {
        if (_exists)
        {
            disk.DeleteRootFile(File);
            _exists = false;
        }
    }
}
