using Graft.Archive;
using Graft.Consensus;

namespace Graft.Server;

/// <summary>Records across restarts that this node has had a key for its archive. Thread-safe.</summary>
/// <remarks>
/// The archive itself doesn't show that a key was removed, because the leader replaces the objects that it can't read.
/// </remarks>
/// <param name="file">The file for the record.</param>
/// <param name="group">The archived group.</param>
/// <param name="hasKey">Whether the node was started with a key.</param>
internal sealed class EncryptionMarker(ArchiveNotesFile file, GroupId group, bool hasKey)
{
    private volatile bool _hadKey = file.Read(group).Count > 0;

    /// <summary>The value of <see cref="ArchiveEncryptionRules.Mode"/>.</summary>
    internal string Mode =>
        hasKey ? ArchiveEncryptionRules.On
        : _hadKey ? ArchiveEncryptionRules.KeyRemoved
        : ArchiveEncryptionRules.Off;

    /// <summary>Records that the node has a key, if it has one. The data directory must exist.</summary>
    internal void RecordKey()
    {
        if (hasKey && !_hadKey)
        {
            file.Write(group, ["encrypted"]);
        }
    }

    /// <summary>Forgets a key that the node no longer has.</summary>
    internal void AcceptRemoval()
    {
        if (!hasKey && _hadKey)
        {
            file.Write(group, []);
            _hadKey = false;
        }
    }
}
