using Graft.Storage;

namespace Graft;

/// <summary>Keeps <see cref="StartupReadiness.NeedsVoterCheck"/> in effect across restarts.</summary>
internal sealed class VoterCheckMarker(IDisk disk)
{
    private const string File = "checking-voters";

    private volatile bool _isKnownToExist;

    /// <summary>Whether the marker exists, or the disk has failed to tell.</summary>
    internal bool Exists()
    {
        try
        {
            if (!_isKnownToExist && disk.FileExists(File))
            {
                _isKnownToExist = true;
            }

            return _isKnownToExist;
        }
        catch (DiskException)
        {
            return true;
        }
    }

    /// <exception cref="DiskException">The marker could not be written.</exception>
    internal void Create()
    {
        if (!Exists())
        {
            disk.ReplaceRootFile(File, []);
            _isKnownToExist = true;
        }
    }

    /// <summary>Deletes the marker if this process has seen it. A leftover marker only repeats the check.</summary>
    /// <exception cref="DiskException">The marker could not be deleted.</exception>
    internal void Delete()
    {
        if (_isKnownToExist)
        {
            disk.DeleteRootFile(File);
            _isKnownToExist = false;
        }
    }
}
